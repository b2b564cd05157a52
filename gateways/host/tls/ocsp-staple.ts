// The OCSP response that a listener sends with its certificate. Clients that check it give up if it is a wrong one,
// so it is better to send none. Its signature is left to them.

import type { X509Certificate } from 'node:crypto'
import { createRequire } from 'node:module'
import type * as Ocsp from '@peculiar/asn1-ocsp'
import type * as Schema from '@peculiar/asn1-schema'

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
    const parse = loadParser()
    try {
      const expiry = expiryFor(parse(response), certificate)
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

/** Undefined if no answer is about the certificate. */
function expiryFor(
  answers: readonly Ocsp.SingleResponse[],
  { serialNumber }: X509Certificate,
): number | undefined {
  const answer = answers.find(
    ({ certID }) =>
      BigInt(`0x${Buffer.from(certID.serialNumber).toString('hex')}`) ===
      BigInt(`0x${serialNumber}`),
  )
  return answer && (answer.nextUpdate?.getTime() ?? Number.POSITIVE_INFINITY)
}

/** Only listeners with a response load it. It throws if a response is malformed, or tells of an error. */
function loadParser(): (response: Buffer) => Ocsp.SingleResponse[] {
  const path = createRequire(import.meta.url).resolve('@peculiar/asn1-ocsp')
  const require = createRequire(path)
  const { BasicOCSPResponse, OCSPResponse }: typeof Ocsp = require(path)
  // Only the version that the classes were declared with can parse them, and ours may be another.
  const { AsnConvert }: typeof Schema = require('@peculiar/asn1-schema')
  return (response) => {
    const { responseStatus, responseBytes } = AsnConvert.parse(response, OCSPResponse)
    if (responseStatus !== 0 || responseBytes === undefined)
      throw new Error('the responder has reported an error')
    const basic = AsnConvert.parse(responseBytes.response.buffer, BasicOCSPResponse)
    return basic.tbsResponseData.responses
  }
}
