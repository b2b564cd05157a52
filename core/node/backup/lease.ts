// How `warren backup` talks to a running node, over the socket that locks the data directory. So whoever may
// write there may make a backup, and no password or listener is needed.
//
//   pause    all threads stop writing; the answer says where the logs end
//   resume   they write again; the answer proves that the pause has lasted until now
//   end      the answer proves that no file was overwritten until now
//
// Requests are lines, and answers lines of JSON. The lease ends with the socket, so a backup that is killed
// leaves nothing behind.

import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { setTimeout as delay } from 'node:timers/promises'
import type { Log } from '../../../shared/log.ts'
import type { LogEnd } from '../../store/files/write-pause.ts'
import { BackupPhase, createPauseMemory, WritePause } from '../../store/files/write-pause.ts'

/** A backup that hangs cannot hold confirms back for longer. */
const pauseMsMax = 10_000

export interface PausedNode {
  /** By shard. */
  readonly logEnds: readonly LogEnd[]
}

interface Answers {
  readonly pause: PausedNode
  readonly resume: { readonly pausedMs: number }
  readonly end: object
}

export interface LeasedNode {
  readonly shards: number
  readonly log: Log
  /** Sends the memory of a WritePause to the log threads and the metadata thread. Returns how many they are, or 0 unless the node runs. */
  pauseWriters(memory: SharedArrayBuffer): number
}

/** The node's side. */
export class BackupLeases {
  private readonly node: LeasedNode
  private readonly timeoutMs: number
  private isLeased = false

  constructor(node: LeasedNode, timeoutMs: number = pauseMsMax) {
    this.node = node
    this.timeoutMs = timeoutMs
  }

  async serve(socket: Socket): Promise<void> {
    const next = lineReader(socket)
    if ((await next()) !== 'pause') return void socket.destroy()
    const memory = createPauseMemory(this.node.shards)
    const writers = this.isLeased ? 0 : this.node.pauseWriters(memory)
    if (this.isLeased) send(socket, { error: 'another backup of this broker is running' })
    else if (writers === 0) send(socket, { error: 'the broker is starting or stopping' })
    else {
      const pause = new WritePause(memory)
      this.isLeased = true
      const isComplete = await this.hold(pause, writers, socket, next)
      this.isLeased = false
      pause.enter(BackupPhase.over)
      if (isComplete) send(socket, {})
      else this.node.log.warn('a backup has ended before it was complete')
    }
    socket.end()
  }

  private async hold(
    pause: WritePause,
    writers: number,
    socket: Socket,
    next: NextLine,
  ): Promise<boolean> {
    const { log, shards } = this.node
    const since = performance.now()
    const timer = setTimeout(() => socket.destroy(), this.timeoutMs)
    while (pause.pausedThreads() < writers && !socket.destroyed) await delay(1)
    const logEnds = Array.from({ length: shards }, (_, shard) => pause.logEnd(shard))
    send(socket, { logEnds })
    const request = await next()
    clearTimeout(timer)
    if (request !== 'resume') return false
    pause.enter(BackupPhase.copying)
    const pausedMs = Math.ceil(performance.now() - since)
    send(socket, { pausedMs })
    log.info(`a backup has begun: writes were paused for ${pausedMs} ms`)
    return (await next()) === 'end'
  }
}

export type AskNode = <K extends keyof Answers>(request: K) => Promise<Answers[K]>

/** The backup's side. The returned function throws if the node refuses, or the lease has ended. */
export function leaseClient(socket: Socket): AskNode {
  const next = lineReader(socket)
  // The owner of a lock greets with its process id.
  const greeting = next()
  return async (request) => {
    socket.write(`${request}\n`)
    const timer = setTimeout(() => socket.destroy(), 2 * pauseMsMax)
    const line = await greeting.then(next)
    clearTimeout(timer)
    const answer = line === undefined ? { error: unanswered[request] } : JSON.parse(line)
    if (answer.error !== undefined) throw new Error(answer.error)
    return answer
  }
}

const unanswered = {
  pause:
    'the broker does not answer: it has stopped, its disk hangs, or another warren command uses the data directory',
  resume: `the broker has stopped, or opening its files took more than ${pauseMsMax / 1000} s`,
  end: 'the broker has stopped while its files were copied',
}

/** Undefined after the socket has closed. */
type NextLine = () => Promise<string | undefined>

function lineReader(socket: Socket): NextLine {
  const lines = createInterface({ input: socket }).on('error', () => {})
  const iterator = lines[Symbol.asyncIterator]()
  socket.on('error', () => {}).once('close', () => lines.close())
  return () =>
    iterator.next().then(
      ({ value }) => value,
      () => undefined,
    )
}

function send(socket: Socket, answer: Answers[keyof Answers]): void {
  socket.write(`${JSON.stringify(answer)}\n`)
}
