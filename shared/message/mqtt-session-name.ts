// The name under which the rows and queues of an MQTT session are stored.

import { createHash } from 'node:crypto'
import { utf8Size } from '../bytes/utf8.ts'
import { lineBreak } from '../topology/line-breaks.ts'

/** The longest name of a session, in bytes. It leaves room for what the names of its queues add. */
const sessionNameMax = 255 - 'mqtt-subscription-given-99999'.length

/**
 * The name of a client's session: its client id. If that is too long for the names of queues or has line
 * breaks, it is cut, and a digest tells it apart from others.
 */
export function sessionName(clientId: string): string {
  if (utf8Size(clientId) <= sessionNameMax && !lineBreak.test(clientId)) return clientId
  const bytes = Buffer.from(clientId)
  const digest = createHash('sha256').update(bytes).digest('hex')
  let end = sessionNameMax - 1 - digest.length
  while (isInsideCharacter(bytes[end])) end--
  return `${bytes.toString('utf8', 0, end).split(lineBreak, 1)[0]}~${digest}`
}

function isInsideCharacter(byte: number | undefined): boolean {
  return byte !== undefined && (byte & 0xc0) === 0x80
}
