// The connection by which a migration declares and counts on the old broker.

import { ReplyCode } from '../../../shared/errors.ts'
import type { BrokerClient, Declaration, Declared } from '../ends/broker-client.ts'
import { durableQueue, unlessRefused } from '../ends/broker-client.ts'

const questionsAtOnce = 200

export class Control {
  private readonly client: BrokerClient
  /** A refusal closes the channel, with all requests that are on their way. So they take turns. */
  private last: Promise<unknown> = Promise.resolve()

  constructor(client: BrokerClient) {
    this.client = client
  }

  inTurn<T>(work: (client: BrokerClient) => Promise<T>): Promise<T> {
    const done = this.last.then(() => work(this.client))
    this.last = done.catch(() => undefined)
    return done
  }

  /** Gives undefined if something that it names is missing. */
  declare(declaration: Declaration): Promise<Declared | undefined> {
    return this.inTurn((client) => unlessRefused(ReplyCode.NOT_FOUND, client.declare(declaration)))
  }

  /** The ready messages and the consumers of a queue, at this moment. */
  look(queue: string): Promise<Declared | undefined> {
    return this.declare(lookAt(queue))
  }

  async lookAtAll(queues: readonly string[]): Promise<(Declared | undefined)[]> {
    const found: (Declared | undefined)[] = []
    for (let at = 0; at < queues.length; at += questionsAtOnce) {
      const some = queues.slice(at, at + questionsAtOnce)
      const together = await this.inTurn((client) =>
        unlessRefused(
          ReplyCode.NOT_FOUND,
          Promise.all(some.map((each) => client.declare(lookAt(each)))),
        ),
      )
      found.push(...(together ?? (await Promise.all(some.map((each) => this.look(each))))))
    }
    return found
  }
}

export function lookAt(queue: string): Declaration {
  return { ...durableQueue(queue, []), passive: true }
}
