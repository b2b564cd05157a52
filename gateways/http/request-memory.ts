// Limits the memory that the requests of a user take together. Each of them has limits of its own, but a user may send
// thousands at once, leave their bodies unfinished, or not read the answers.

import { Readable } from 'node:stream'
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { clientGone, unavailable } from './api-error.ts'
import { UserBudget } from './user-budget.ts'

/** Bodies and answers up to this size are not counted, so that an operator can always act. */
const smallBytes: number = 64 * 1024

type Kind =
  | 'bodyBytes'
  | 'unreadAnswerBytes'
  | 'longLists'
  | 'clientLists'
  | 'messageReads'
  | 'largeMessageReads'

type UserCheck = (reply: FastifyReply) => Promise<void> | undefined

export class RequestMemory {
  private readonly budgets: Readonly<Record<Kind, UserBudget>> = {
    bodyBytes: new UserBudget(32 * 1024 * 1024),
    unreadAnswerBytes: new UserBudget(64 * 1024 * 1024),
    longLists: new UserBudget(16),
    clientLists: new UserBudget(16),
    /** Such a request has copied a whole message before it knows how large that is. */
    messageReads: new UserBudget(16),
    largeMessageReads: new UserBudget(2),
  }
  private readonly answered: WeakSet<FastifyReply> = new WeakSet()
  /** What is given back when the handler of a request ends whose client has gone before. */
  private readonly abandoned: WeakMap<FastifyReply, (() => void)[]> = new WeakMap()
  private checkUser: UserCheck | undefined

  addHooks(server: FastifyInstance, checkUser?: UserCheck): void {
    this.checkUser = checkUser
    server.addHook('preParsing', (request, reply, _payload, done) => {
      if (request.user && !isRead(request)) this.limitBody(reply)
      done()
    })
    server.addHook('preHandler', (request, reply, done) => {
      if (!isRead(request) || request.routeOptions.config.listsClients !== true) done()
      else this.claimBeforeReading('clientLists', reply).then(() => done(), done)
    })
    server.addHook('onSend', (request, reply, payload, done) => {
      if (!request.user) return done()
      this.answered.add(reply)
      for (const giveBack of this.abandoned.get(reply)?.splice(0) ?? []) giveBack()
      // Other requests have taken effect by now, so their answers must not be refused or kept waiting.
      if (!isRead(request)) done()
      else if (payload instanceof Readable) this.claim('longLists', reply).then(() => done(), done)
      else if (typeof payload === 'string' && payload.length > smallBytes)
        this.claimForAnswer(reply, payload.length).then(() => done(), done)
      else done()
    })
  }

  /**
   * Waits until the user has that much left, and throws an ApiError if the client goes meanwhile. The request keeps
   * it until its handler has ended, and its client has taken the answer or has gone.
   */
  claim(kind: Kind, reply: FastifyReply, amount = 1): Promise<void> {
    const { abandoned, answered, budgets } = this
    return new Promise((resolve, reject) => {
      if (reply.raw.destroyed) return reject(clientGone())
      let isGranted = false
      const giveBack = budgets[kind].claim(reply.request.user.name, amount, () => {
        isGranted = true
        resolve()
      })
      reply.raw.once('close', () => {
        if (!isGranted) reject(clientGone())
        if (!isGranted || answered.has(reply)) giveBack()
        else abandoned.set(reply, [...(abandoned.get(reply) ?? []), giveBack])
      })
    })
  }

  /** A client can make its requests wait until it has lost its rights, so they have to be checked after this. */
  async claimBeforeReading(kind: Kind, reply: FastifyReply): Promise<void> {
    await this.claim(kind, reply)
    await this.checkUser?.(reply)
  }

  isSpent(kind: Kind, reply: FastifyReply): boolean {
    return this.budgets[kind].isSpent(reply.request.user.name)
  }

  /** The answer is in memory already, so it cannot wait. */
  private async claimForAnswer(reply: FastifyReply, bytes: number): Promise<void> {
    if (this.isSpent('unreadAnswerBytes', reply))
      throw unavailable('the clients of this user have not read their earlier answers yet')
    await this.claim('unreadAnswerBytes', reply, bytes)
  }

  /** Stops reading a body that turns out to be large, until there is room for all of it. */
  private limitBody(reply: FastifyReply): void {
    const { headers, raw, routeOptions } = reply.request
    const bytes = Number(headers['content-length'] ?? routeOptions.bodyLimit)
    if (bytes <= smallBytes || bytes > routeOptions.bodyLimit) return
    let received = 0
    const resume = (): void => void raw.resume()
    const onData = (chunk: string | Buffer): void => {
      received += chunk.length
      if (received <= smallBytes) return
      raw.off('data', onData).pause()
      this.claim('bodyBytes', reply, bytes).then(resume, resume)
    }
    raw.on('data', onData)
  }
}

function isRead({ method }: FastifyRequest): boolean {
  return method === 'GET' || method === 'HEAD'
}
