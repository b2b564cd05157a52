// How a broker shows the command line that it may be sent the token of the local operator.

import { createHmac } from 'node:crypto'
import { plainAddress } from './addresses.ts'

/**
 * Only a running broker can answer a new `challenge`, so the file that a crash has left behind gives nothing away.
 * `address` and `port` are the broker's end of the connection, so a program that listens elsewhere gains nothing
 * by passing on the question.
 */
export function tokenProof(token: string, challenge: string, address = '', port = 0): string {
  return createHmac('sha256', token)
    .update(JSON.stringify([challenge, plainAddress(address), port]))
    .digest('base64url')
}
