// The certificates or revocation lists of a node's listeners expire soon, have expired, or are unusable.

import { readFile } from 'node:fs/promises'
import { createSecureContext } from 'node:tls'
import { expiryNoticeMs } from '../../../shared/certificates.ts'
import type { ListExpiry } from '../../../shared/revocation-lists.ts'
import { findExpiringList, revocationFiles } from '../../../shared/revocation-lists.ts'
import { findTlsFileProblem } from '../../../shared/tls-check.ts'
import { memberNamed, runningNodes } from '../cluster.ts'
import { certificatesOf } from '../health/certificates.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'
import { duration } from './words.ts'

export async function findExpiringCertificates(watch: Watch): Promise<Problem[]> {
  return (await Promise.all(runningNodes(watch.api.host).map((node) => findOn(node, watch)))).flat()
}

async function findOn(node: string, { api, now }: Watch): Promise<Problem[]> {
  // The certificates of the other nodes are worth knowing all the same.
  const files = await certificatesOf(api, node).catch((error) => {
    api.host.log.warn('cannot read when the certificates expire', { reason: String(error) })
    return []
  })
  const [first] = files
    .filter(({ isUsed }) => isUsed)
    .flatMap(({ file, expiries }) => expiries.map((expiry) => ({ file, expiry })))
    .sort((a, b) => a.expiry - b.expiry)
  if (first === undefined || first.expiry > now + expiryNoticeMs) return []
  const { expiry, file } = first
  const where = api.host.members.length > 0 ? ` on ${node}` : ''
  const hasExpired = expiry <= now
  return [
    {
      code: 'certificate_expiring',
      severity: hasExpired ? 'critical' : 'warning',
      text: hasExpired
        ? `The TLS certificate${where} expired ${duration(now - expiry)} ago, so clients that check it cannot connect.`
        : `The TLS certificate${where} expires in ${duration(expiry - now)}. Clients that check it cannot connect then.`,
      object: { type: 'node', name: node },
      since: hasExpired ? expiry : expiry - expiryNoticeMs,
      remedy: { text: `Put a new certificate into ${file}${where}. It is used at once.` },
      withoutDetails: { remedy: { text: 'An administrator has to renew the certificate.' } },
    },
  ]
}

export async function findExpiringRevocationLists(watch: Watch): Promise<Problem[]> {
  const { api, now } = watch
  const isSingle = api.host.members.length === 0
  const own = isSingle ? await ownExpiringLists(watch) : undefined
  return runningNodes(api.host).flatMap((name) => {
    const lists = own ?? memberNamed(api.host, name)?.process?.expiringLists ?? []
    const [first] = lists.toSorted((a, b) => a.expiry - b.expiry)
    if (first === undefined) return []
    const { expiry, file, noticeAt } = first
    const where = isSingle ? '' : ` on ${name}`
    const hasExpired = expiry <= now
    return {
      code: 'revocation_list_expiring',
      severity: hasExpired ? 'critical' : 'warning',
      text: hasExpired
        ? `A revocation list${where} expired ${duration(now - expiry)} ago, so all client certificates of its authority are refused.`
        : `A revocation list${where} expires in ${duration(expiry - now)}. All client certificates of its authority are refused then.`,
      object: { type: 'node', name },
      since: hasExpired ? expiry : noticeAt,
      remedy: { text: `Put a new list into ${file}${where}. It is used at once.` },
      withoutDetails: { remedy: { text: 'An administrator has to renew the list.' } },
    }
  })
}

async function ownExpiringLists({ api, now }: Watch): Promise<ListExpiry[]> {
  const lists = revocationFiles(api.settings).map(async (file) =>
    // A file that cannot be read is a problem of its own.
    findExpiringList(file, await readFile(file, 'latin1').catch(() => ''), now),
  )
  return (await Promise.all(lists)).filter((list) => list !== undefined)
}

export async function findUnusableTlsFiles({ api, now }: Watch): Promise<Problem[]> {
  const isSingle = api.host.members.length === 0
  const own = isSingle
    ? await findTlsFileProblem(api.settings, { readFile, createSecureContext })
    : undefined
  return runningNodes(api.host).flatMap((name) => {
    const reason = own ?? memberNamed(api.host, name)?.process?.tlsProblem
    if (reason === undefined) return []
    return {
      code: 'tls_files_invalid',
      severity: 'warning',
      text: `The TLS files of ${name} are unusable: ${reason}. The old certificate is lost with a restart.`,
      object: { type: 'node', name },
      since: now,
      remedy: { text: 'Mend the files. They are used at once.' },
      withoutDetails: {
        text: `The TLS files of ${name} are unusable. The old certificate is lost with a restart.`,
      },
    }
  })
}
