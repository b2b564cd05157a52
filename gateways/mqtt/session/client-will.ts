// The will of a connected client: it is stored with the CONNECT, and published, delayed or discarded at the end.

import { Alarm, NodeWord } from '../../../shared/bus/link.ts'
import type { Client } from './client.ts'
import { ownerOf } from './login.ts'
import type { MqttThread } from './thread.ts'
import type { Will } from './will.ts'
import type { StoredWill } from './will-rows.ts'

export class ClientWill {
  private readonly client: Client
  private readonly thread: MqttThread
  private readonly will: Will
  private isStored = false
  private hasEnded = false

  constructor(client: Client, thread: MqttThread, will: Will) {
    this.client = client
    this.thread = thread
    this.will = will
  }

  /** During a disk alarm, `done` does not wait for the disk, since subscribers have to get in to end the alarm. */
  store(done: () => void): void {
    const { bus } = this.client
    const hasRoom = (): boolean =>
      (Atomics.load(bus.port.nodeWords, NodeWord.alarms) & Alarm.disk) === 0
    if (hasRoom()) return this.save(done)
    this.thread.retries.when(
      () => this.hasEnded || hasRoom(),
      () => this.save(() => undefined),
    )
    done()
  }

  /** The client has said goodbye, or has not got in. */
  discard(): void {
    const { bus, session } = this.client
    this.hasEnded = true
    if (this.isStored && !bus.closed)
      this.thread.sessionEnds.wills.rows.remove({ session, vhostId: bus.vhostId }, bus.slot)
  }

  /** The connection has ended without a goodbye. It has to keep its client id until `done` is called. */
  release(done: () => void): void {
    const { client } = this
    const { wills } = this.thread.sessionEnds
    const stored = this.row()
    const delayMs = stored.will.delaySeconds * 1000
    this.hasEnded = true
    if (delayMs > 0) {
      wills.postpone(client.bus, { ...stored, dueAt: client.host.wall() + delayMs })
      return done()
    }
    wills.publisher.publish(client, this.will, client.bus, () => {
      this.discard()
      done()
    })
  }

  private save(done: () => void): void {
    const { bus } = this.client
    if (this.hasEnded || bus.closed) return
    this.isStored = true
    this.thread.sessionEnds.wills.rows.save(this.row(), bus.slot, () => bus.guard(done))
  }

  /** The end of the session cuts the delay short [MQTT-3.1.3-9]. */
  private row(): StoredWill {
    const { client, will } = this
    const { connection: _, ...owner } = ownerOf(client)
    const delaySeconds = Math.min(will.delaySeconds, client.expirySeconds)
    const connectionName = client.host.peer.name
    return { ...owner, will: { ...will, delaySeconds }, connectionName, dueAt: 0 }
  }
}
