// The certificates of the node's listeners expire soon, or have expired.

import { certificateFiles, expiryNoticeMs } from '../../../shared/certificates.ts'
import { firstExpiry } from '../health/certificates.ts'
import { nodeName } from '../node-name.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'
import { duration } from './words.ts'

export async function findExpiringCertificates({ api, now }: Watch): Promise<Problem[]> {
  const all = certificateFiles(api.settings).map(async (file) => {
    return { file, expiry: (await firstExpiry(file)) ?? Number.POSITIVE_INFINITY }
  })
  const [first] = (await Promise.all(all)).sort((a, b) => a.expiry - b.expiry)
  if (first === undefined || first.expiry > now + expiryNoticeMs) return []
  const { expiry, file } = first
  const hasExpired = expiry <= now
  return [
    {
      code: 'certificate_expiring',
      severity: hasExpired ? 'critical' : 'warning',
      text: hasExpired
        ? `The TLS certificate expired ${duration(now - expiry)} ago, so clients that check it cannot connect.`
        : `The TLS certificate expires in ${duration(expiry - now)}. Clients that check it cannot connect then.`,
      object: { type: 'node', name: nodeName },
      since: hasExpired ? expiry : expiry - expiryNoticeMs,
      remedy: { text: `Put a new certificate into ${file}. It is used at once.` },
    },
  ]
}
