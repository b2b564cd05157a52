// Carries the topology to the shards of a standby, which take no turns yet and so cannot
// use their rings. See Preloading in core/store/files/thread-storage.ts.

import type { MessagePort } from 'node:worker_threads'
import { BroadcastChannel, receiveMessageOnPort } from 'node:worker_threads'
import { collectAllObjects } from '../../../shared/system/garbage.ts'
import type { Preloading, PreloadSink } from '../../store/files/thread-storage.ts'
import type { StartSignal } from './start-signal.ts'

/** Queues that come and go within this time cost the shards nothing. */
export const pollMs = 200

type PreloadMail = Uint8Array | 'clear' | 'caughtUp' | 'end'

export class PreloadChannel implements Preloading {
  private readonly channel: BroadcastChannel
  private readonly signal: StartSignal

  constructor(brokerChannel: string, signal: StartSignal) {
    this.channel = new BroadcastChannel(`${brokerChannel}/topology`)
    this.signal = signal
  }

  follow(step: () => boolean): boolean {
    const { signal } = this
    if (!signal.awaitPreloading()) return false
    let hasMore = true
    while (hasMore && !signal.isGiven) hasMore = step()
    this.onCaughtUp()
    while (!signal.isGivenWithin(hasMore ? 0 : pollMs)) hasMore = step()
    return true
  }

  apply(changes: Uint8Array): void {
    this.post(changes)
  }

  clear(): void {
    this.post('clear')
    collectAllObjects()
  }

  /** All that was declared when the preloading began has been sent. */
  onCaughtUp(): void {
    this.post('caughtUp')
  }

  end(): void {
    this.post('end')
    this.channel.close()
  }

  receive(sink: PreloadSink): void {
    if (this.signal.awaitPreloading()) {
      for (let mail = this.next(); mail !== 'end'; mail = this.next()) {
        if (mail === 'clear') {
          sink.clear()
          // A follower has no memory alarm that would keep several old topologies from piling up.
          collectAllObjects()
        } else if (mail === 'caughtUp') this.signal.onShardPreloaded()
        else sink.apply(mail)
      }
    }
    this.channel.close()
  }

  private post(mail: PreloadMail): void {
    this.channel.postMessage(mail)
    this.signal.onMailPosted()
  }

  private next(): PreloadMail {
    // Node.js documents that this takes a BroadcastChannel too, but its types do not say so.
    const port = this.channel as unknown as MessagePort
    return this.signal.awaitMail(() => receiveMessageOnPort(port)).message
  }
}
