// Anybody may ask for the metrics of each object, and such a report can take tens of megabytes.

import { finished } from 'node:stream/promises'
import type { FastifyReply } from 'fastify'
import { sourceOf } from '../../../shared/addresses.ts'
import { plainAddress } from '../../host/peer-address.ts'

export const scrapesMax = 16

export class ScrapeLimit {
  /** The reports that are under way, the oldest first, and where their clients are. */
  private readonly sources: Map<FastifyReply, string> = new Map()

  /** Runs `answer` or refuses. A report counts until it is written, and its client has taken it or has gone. */
  async run(reply: FastifyReply, answer: () => Promise<FastifyReply>): Promise<FastifyReply> {
    if (this.sources.size === scrapesMax && !this.makeRoom()) {
      const reason = `${scrapesMax} reports with the metrics of each object are under way already`
      return reply.code(503).header('retry-after', 1).send({ error: 'service_unavailable', reason })
    }
    this.sources.set(reply, sourceOf(plainAddress(reply.request.socket.remoteAddress ?? '')))
    const closed = finished(reply.raw).catch(() => {})
    try {
      return await answer()
    } finally {
      void closed.then(() => this.sources.delete(reply))
    }
  }

  /**
   * Cuts off the oldest report that only waits for its client, so that idle sockets lock nobody out. It has to be
   * of an address with most reports, or a flood could cut off the scrapes of others.
   */
  private makeRoom(): boolean {
    const counts = new Map<string, number>()
    for (const source of this.sources.values()) counts.set(source, (counts.get(source) ?? 0) + 1)
    const most = Math.max(...counts.values())
    for (const [reply, source] of this.sources) {
      if (!reply.raw.writableEnded || counts.get(source) !== most) continue
      this.sources.delete(reply)
      reply.raw.destroy()
      return true
    }
    return false
  }
}
