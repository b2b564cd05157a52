// Reads when the certificates of this node expire, and whether they are usable. Its pings tell the leader, which
// answers its health checks.

import { readFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import type { CertificateFile } from '../../shared/certificates.ts'
import { readCertificateFiles } from '../../shared/certificates.ts'
import type { Config } from '../../shared/config/schema.ts'
import { findTlsFileProblem } from '../../shared/tls-check.ts'

const lookMs = 5000

export class CertificateWatch {
  files: readonly CertificateFile[] | undefined
  problem: string | undefined

  async watch(config: Config): Promise<never> {
    // If the files cannot be read, the listeners keep their old certificates too.
    for (; ; await delay(lookMs)) {
      this.files = await readCertificateFiles(config, readFile).catch(() => this.files)
      this.problem = await findTlsFileProblem(config, readFile)
    }
  }
}
