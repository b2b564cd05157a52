// What the parts of one AMQP 0-9-1 connection share: its connection to the bus, what was agreed
// upon with the client, and a way to send frames to it.

import type { Arena } from '../../../shared/bus/arena.ts'
import { Alarm, NodeWord } from '../../../shared/bus/link.ts'
import { Writer } from '../../../shared/bytes/writer.ts'
import type { PeerError } from '../../../shared/errors.ts'
import { BusConnection } from '../../bus/bus-connection.ts'
import type { KeptTable } from '../../bus/kept-table.ts'
import { copyOut } from '../../bus/message-output.ts'
import type { ProtocolFacts } from '../../host/client-facts.ts'
import type { Outbox, SessionHost } from '../../host/protocol.ts'
import { FRAME_OVERHEAD } from '../codec/constants.ts'
import { encodeHeartbeat } from '../codec/frame-writer.ts'
import type { Method } from '../codec/method.ts'
import { encodeMethodFrame } from '../codec/method.ts'
import type { ClientCapabilities } from '../mapping/server-properties.ts'
import type { AmqpSettings } from '../mapping/settings.ts'

/**
 * Ends the connection with an error. `classId` and `methodId` name the method that has caused it,
 * or are 0.
 */
export type FailConnection = (error: PeerError, classId: number, methodId: number) => void

export class AmqpClient {
  readonly host: SessionHost
  readonly bus: BusConnection
  readonly out: Outbox
  /** The shared memory in which messages lie. */
  readonly arena: Arena
  readonly settings: AmqpSettings
  readonly fail: FailConnection
  /** The user's name in the form in which properties carry it. */
  userBytes: Uint8Array
  capabilities: ClientCapabilities
  /** How many bytes of a body one frame may have. */
  bodyFrameMax: number
  /** What the unfinished messages of all channels claim of slabs, and what they take on the heap (content.ts). */
  claimedBytes = 0
  gatheredBytes = 0
  /** What all channels keep so that replies do not overtake confirms (reply-order.ts). */
  replyOrderBytes = 0
  /** How the client has logged in. */
  mechanism: string
  /** What it has said about itself. */
  properties: KeptTable
  /** Whether the client was told to stop publishing. */
  private toldBlocked: boolean

  constructor(
    host: SessionHost,
    settings: AmqpSettings,
    fail: FailConnection,
    describe: () => ProtocolFacts | undefined,
  ) {
    this.host = host
    this.bus = new BusConnection(host, { onForced: (error) => fail(error, 0, 0), describe })
    this.out = host.out
    this.arena = host.port.arena
    this.settings = settings
    this.fail = fail
    this.userBytes = new Uint8Array(0)
    this.capabilities = noCapabilities
    this.bodyFrameMax = 0
    this.mechanism = ''
    this.properties = ''
    this.toldBlocked = false
  }

  /** Writes a method frame. */
  send(channel: number, method: Method): void {
    scratch.at = 0
    encodeMethodFrame(scratch, channel, method)
    copyOut(this.out, scratch.bytes, 0, scratch.at)
    this.out.touch()
  }

  sendHeartbeat(): void {
    const { out } = this
    out.reserve(FRAME_OVERHEAD)
    out.at = encodeHeartbeat(out.bytes, out.at)
    out.touch()
  }

  /**
   * The client has published while an alarm is on. Nothing more of it is read, and it is told the
   * reason.
   */
  tellBlocked(): void {
    if (this.toldBlocked || !this.capabilities.connectionBlocked) return
    this.toldBlocked = true
    const alarms = this.bus.port.nodeWords[NodeWord.alarms] as number
    this.send(0, { kind: 'connection.blocked', reason: alarmReason(alarms) })
  }

  /** Tells the client that the alarm has ended. */
  tellUnblocked(): void {
    if (!this.toldBlocked) return
    this.toldBlocked = false
    this.send(0, { kind: 'connection.unblocked' })
  }
}

function alarmReason(alarms: number): string {
  const reasons: string[] = []
  if ((alarms & Alarm.memory) !== 0) reasons.push('memory')
  if ((alarms & Alarm.disk) !== 0) reasons.push('disk')
  return `low on ${reasons.join(' & ')}`
}

// Rare frames are built here, one at a time for all connections of the thread.
const scratch = new Writer(1024)

const noCapabilities: ClientCapabilities = {
  authenticationFailureClose: false,
  consumerCancelNotify: false,
  connectionBlocked: false,
}
