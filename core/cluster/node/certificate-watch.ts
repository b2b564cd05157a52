// Reads when the certificates of this node expire, and whether they are usable. Its pings tell the leader, which
// answers its health checks. The last usable files are kept, since takeovers, pauses and drains open new listeners.

import { readFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { createSecureContext } from 'node:tls'
import { isDeepStrictEqual } from 'node:util'
import type { CertificateFile } from '../../../shared/certificates.ts'
import { readCertificateFiles } from '../../../shared/certificates.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { usedTlsGroups } from '../../../shared/config/services.ts'
import type { TlsGroup } from '../../../shared/config/tls-settings.ts'
import type { ListExpiry } from '../../../shared/revocation-lists.ts'
import { findExpiringList, revocationFiles } from '../../../shared/revocation-lists.ts'
import type { KeptTlsFiles } from '../../../shared/tls-check.ts'
import { checkReplacement, planTlsFiles, readCheckedFiles } from '../../../shared/tls-check.ts'

const lookMs = 5000

export class CertificateWatch {
  files: readonly CertificateFile[] | undefined
  expiringLists: readonly ListExpiry[] = []
  problem: string | undefined
  kept: KeptTlsFiles = {}
  private readonly config: Config
  /** One look follows the other, so that a slow one cannot bring back older files. */
  private looks: Promise<void> = Promise.resolve()

  constructor(config: Config) {
    this.config = config
  }

  async watch(): Promise<never> {
    for (; ; await this.look()) await delay(lookMs)
  }

  look(): Promise<void> {
    this.looks = this.looks.then(() => this.readAll())
    return this.looks
  }

  private async readAll(): Promise<void> {
    const { config } = this
    const groups = usedTlsGroups(config)
    const results = await Promise.allSettled(groups.map((group) => this.keep(group)))
    this.problem = results.find((result) => result.status === 'rejected')?.reason.message
    // What counts is the expiry of the certificates that are in use. Groups may share a file, and one that has
    // failed still uses its older content.
    const failed = groups.filter((_, index) => results[index]?.status === 'rejected')
    const inUse = Object.assign({}, ...[...groups, ...failed].map((group) => this.kept[group]))
    this.expiringLists = revocationFiles(config).flatMap(
      (file) => findExpiringList(file, inUse[file] ?? '', Date.now()) ?? [],
    )
    this.files = await readCertificateFiles(config, async (file) => inUse[file]).catch(
      () => this.files,
    )
  }

  private async keep(group: TlsGroup): Promise<void> {
    const texts = await readCheckedFiles(this.config, group, { readFile, createSecureContext })
    checkReplacement(planTlsFiles(this.config, group), texts, this.kept[group] ?? texts)
    // A leader sends the files to its broker whenever `kept` is another object.
    if (!isDeepStrictEqual(texts, this.kept[group])) this.kept = { ...this.kept, [group]: texts }
  }
}
