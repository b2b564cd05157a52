// Anybody may ask for the metrics of each object, and such a report can take tens of megabytes.

import { finished } from 'node:stream/promises'
import type { FastifyReply } from 'fastify'

export const scrapesMax = 16

export class ScrapeLimit {
  private count = 0

  /** Runs `answer` or refuses. A report counts until it is written, and its client has taken it or has gone. */
  async run(reply: FastifyReply, answer: () => Promise<FastifyReply>): Promise<FastifyReply> {
    if (this.count === scrapesMax) {
      const reason = `${scrapesMax} reports with the metrics of each object are under way already`
      return reply.code(503).header('retry-after', 1).send({ error: 'service_unavailable', reason })
    }
    this.count++
    const closed = finished(reply.raw).catch(() => {})
    try {
      return await answer()
    } finally {
      void closed.then(() => this.count--)
    }
  }
}
