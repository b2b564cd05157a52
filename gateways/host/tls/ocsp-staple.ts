// The OCSP response that a listener sends with its certificate. Clients that check it give up if it is a wrong one,
// so it is better to send none. Its signature is left to them.

import type { X509Certificate } from 'node:crypto'
import { DerReader } from '../../shared/der-reader.ts'
import { Tag } from '../../shared/der-tags.ts'

/** The tags of RFC 6960, 4.2.1. */
const OcspTag = {
  status: 0x0a,
  responseBytes: 0xa0,
  responderIds: [0xa1, 0xa2],
  certificateStates: [0x80, 0xa1, 0x82],
  nextUpdate: 0xa0,
} as const

export class OcspStaple {
  private readonly response: Buffer
  private readonly onUnusable: (reason: string) => void
  private expiry = 0
  private isUsable = true

  /** `onUnusable` is called once at most. */
  constructor(
    response: Buffer,
    certificate: X509Certificate,
    onUnusable: (reason: string) => void,
  ) {
    this.response = response
    this.onUnusable = onUnusable
    try {
      const expiry = expiryFor(response, certificate)
      if (expiry === undefined) this.giveUp('it is for another certificate')
      else this.expiry = expiry
    } catch {
      this.giveUp('it is no successful OCSP response in DER format')
    }
    this.current()
  }

  /** The response, if it can be sent now. */
  current(): Buffer | undefined {
    if (this.isUsable && !(Date.now() < this.expiry)) this.giveUp('it is past its next update')
    return this.isUsable ? this.response : undefined
  }

  private giveUp(reason: string): void {
    this.isUsable = false
    this.onUnusable(reason)
  }
}

/** Undefined if the response does not mention the certificate. Throws if it is malformed, or tells of an error. */
function expiryFor(response: Buffer, { serialNumber }: X509Certificate): number | undefined {
  const outer = new DerReader(response).enter()
  if (outer.take(OcspTag.status)[0] !== 0) throw new Error('the responder has reported an error')
  const typed = outer.enter(OcspTag.responseBytes).enter()
  typed.take(Tag.oid)
  const data = typed.enter(Tag.octetString).enter().enter()
  for (const tag of [Tag.version, ...OcspTag.responderIds, Tag.generalizedTime]) data.skipIf(tag)
  for (const answers = data.enter(); !answers.isAtEnd;) {
    const answer = answers.enter()
    const id = answer.enter()
    for (const tag of [Tag.sequence, Tag.octetString, Tag.octetString]) id.take(tag)
    if (BigInt(`0x${id.take(Tag.integer).toString('hex')}`) !== BigInt(`0x${serialNumber}`))
      continue
    for (const tag of [...OcspTag.certificateStates, Tag.generalizedTime]) answer.skipIf(tag)
    return answer.isAt(OcspTag.nextUpdate)
      ? answer.enter(OcspTag.nextUpdate).takeTime()
      : Number.POSITIVE_INFINITY
  }
  return undefined
}
