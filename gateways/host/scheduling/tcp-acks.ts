// Spares clients that use Nagle's algorithm, such as amqplib and MQTT.js by default, a wait of 40 ms.
//
// Such a client holds a small packet back until TCP has acknowledged the one before. But Linux delays that
// acknowledgement on a socket that usually answers, to send it with the answer. So both sides wait whenever a packet
// gets no answer: the acknowledgement of a delivery, the first part of a message, or `connection.tune-ok`.
//
// Linux can be told to acknowledge at once, which costs a system call and a packet. So that is done for the first
// unanswered reads of a connection, and later only for a client that has been seen to wait.

import type { Libc } from '../../../shared/system/libc.ts'
import { loadLibc } from '../../../shared/system/libc.ts'

export const acksAtFirst = 32
export const acksAfterStall = 4096
/** A read that follows an unanswered one by such a time has probably waited for the delayed acknowledgement. */
const stallMsMin = 35
const stallMsMax = 300
/** A client that sends so often without an answer is not waiting, and gains from having its packets joined. */
export const unansweredReadsMax = 32
/** A round of the event loop with more unanswered reads is one of a busy thread, which has no time for them all. */
export const acksPerRound = 16

interface Acknowledger {
  sendTcpAck?(): void
}

const planned = new Set<TcpAcks>()

/** One for each connection. */
export class TcpAcks {
  private readonly transport: Acknowledger
  private acksLeft: number = acksAtFirst
  private unansweredReads = 0
  /** Linux delays acknowledgements only after the socket has sent something. */
  private areDelayed = false

  constructor(transport: Acknowledger) {
    this.transport = transport
  }

  // HOT: once per chunk
  onRead(msSinceLast: number): void {
    if (this.isAwaited() && msSinceLast >= stallMsMin && msSinceLast <= stallMsMax)
      this.acksLeft = acksAfterStall
    if (this.unansweredReads < unansweredReadsMax) this.unansweredReads++
    else this.acksLeft = 0
  }

  // HOT: once per write
  onWrite(): void {
    this.unansweredReads = 0
    this.areDelayed = true
  }

  // HOT: once per read
  /** Acknowledges the read at the end of this round, unless it has been answered by then. */
  plan(): void {
    if (this.acksLeft === 0 || !this.isAwaited() || planned.size === acksPerRound) return
    if (this.transport.sendTcpAck === undefined) return
    if (planned.size === 0) setImmediate(sendPlanned)
    planned.add(this)
  }

  send(): void {
    if (!this.isAwaited()) return
    this.acksLeft = Math.max(0, this.acksLeft - 1)
    this.areDelayed = false
    this.transport.sendTcpAck?.()
  }

  private isAwaited(): boolean {
    return this.unansweredReads > 0 && this.areDelayed
  }
}

function sendPlanned(): void {
  for (const each of planned) each.send()
  planned.clear()
}

let libc: Pick<Libc, 'sendTcpAck'> | undefined

export function sendTcpAck(descriptor: number): void {
  try {
    libc ??= loadLibc()
    libc.sendTcpAck(descriptor)
  } catch {
    // Clients then wait as they do with other brokers.
    libc = { sendTcpAck: () => {} }
  }
}
