// Anybody may ask for the metrics of each object, and such a report can take tens of megabytes.

import { finished } from 'node:stream/promises'
import type { FastifyReply } from 'fastify'
import { ofBusiestAddresses, sourceOf } from '../../../shared/addresses.ts'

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
    this.sources.set(reply, sourceOf(reply.request.socket.remoteAddress ?? ''))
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
    const unread = ofBusiestAddresses(this.sources).find(({ raw }) => raw.writableEnded)
    if (unread === undefined) return false
    this.sources.delete(unread)
    unread.raw.destroy()
    return true
  }
}
