// Counts what a gateway thread has done for MQTT since it started. The topics below `$SYS` publish
// these numbers.

export class Counters {
  connected = 0
  connectedMax = 0
  connects = 0
  /** PUBLISH packets. */
  received = 0
  sent = 0
  /**
   * Messages that clients were not sent, because they read too slowly or the messages were too
   * large for them.
   */
  dropped = 0
  bytesReceived = 0

  onConnected(): void {
    this.connected++
    this.connects++
    this.connectedMax = Math.max(this.connectedMax, this.connected)
  }
}

export class ThreadCounters {
  /** All connections, but only the traffic of those that have not entered a vhost. */
  readonly common: Counters = new Counters()
  private readonly byVhost: Map<number, Counters> = new Map()

  /** Returns the counters for the traffic of that client. */
  onConnected(vhostId: number): Counters {
    const counters = this.byVhost.getOrInsertComputed(vhostId, () => new Counters())
    counters.onConnected()
    this.common.onConnected()
    return counters
  }

  onDisconnected(counters: Counters): void {
    counters.connected--
    this.common.connected--
  }

  total(): Counters {
    const total = Object.assign(new Counters(), this.common)
    for (const { bytesReceived, dropped, received, sent } of this.byVhost.values()) {
      total.received += received
      total.sent += sent
      total.dropped += dropped
      total.bytesReceived += bytesReceived
    }
    return total
  }
}
