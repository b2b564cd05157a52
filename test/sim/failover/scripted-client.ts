// A client that runs a script from its beginning on each connection.

import { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import { check } from '../violation.ts'
import { SimClient } from './client.ts'
import type { Task } from './scheduler.ts'
import type { Wire } from './wire.ts'

export abstract class ScriptedClient<Frame> extends SimClient {
  /** It hangs up now and then. */
  readonly roams: boolean = this.random.chance(0.4)
  connections = 0
  protected awaited: string | undefined
  private answers: Frame[] = []

  act(): void {
    if (this.roams && this.random.chance(0.002)) this.hangUp()
  }

  missing(): string | undefined {
    return this.wire === undefined ? 'a connection' : this.awaited
  }

  /** Returns a function that takes the frames which have come on the socket. */
  protected abstract attach(socket: Socket): () => Frame[]

  protected abstract describe(frame: Frame): string

  protected abstract script(): Task

  /** Returns false for a frame that the script has to wait for. */
  protected abstract takes(frame: Frame): boolean

  protected open(wire: Wire): (chunk: Buffer) => void {
    const socket = Object.assign(new EventEmitter(), {
      write: (bytes: Buffer) => wire.write(bytes),
    })
    const takeFrames = this.attach(socket as Socket)
    this.answers = []
    this.awaited = 'its login'
    this.connections++
    this.cluster.scheduler.start(this.cluster, this.runOn(wire, this.script()))
    return (chunk) => {
      socket.emit('data', chunk)
      for (const frame of takeFrames()) {
        if (wire !== this.wire) return
        this.note(`got ${this.describe(frame)}`)
        if (!this.takes(frame)) this.answers.push(frame)
      }
    }
  }

  protected *waitFor(what: string, condition: () => boolean): Task {
    this.awaited = what
    yield* this.cluster.scheduler.until(condition)
    this.awaited = undefined
  }

  /** Waits for the next frame, whose description has to begin with `name`. */
  protected *next(name: string): Generator<void, Frame> {
    yield* this.waitFor(name, () => this.answers.length > 0)
    const answer = this.answers.shift() as Frame
    check(
      this.describe(answer).startsWith(name),
      () => `${this.name} got ${this.describe(answer)} instead of ${name}`,
    )
    return answer
  }

  /** The broker ends the connection with this frame. Only a fault may be the reason. */
  protected giveUp(frame: Frame, isExcused: boolean = !this.cluster.isOrderly): true {
    check(isExcused, () => `${this.name} got ${this.describe(frame)}`)
    this.hangUp()
    return true
  }

  private *runOn(wire: Wire, task: Task): Task {
    while (wire === this.wire && task.next().done !== true) yield
  }
}
