// Measures the heap of each thread of a broker through the inspector, which also reaches threads that never
// return to their event loop.

import assert from 'node:assert'
import { EventEmitter, once } from 'node:events'
import { WebSocket } from 'ws'
import { within } from '../support/wait.ts'

/** The NODE_OPTIONS of a broker that is measured. */
export const inspectedNodeOptions = '--inspect=127.0.0.1:0 --expose-gc'

const usedBytes = `(() => {
  gc()
  gc()
  const { heapUsed, external } = process.memoryUsage()
  const code = process.getBuiltinModule('v8').getHeapCodeStatistics()
  return heapUsed + external - code.code_and_metadata_size - code.bytecode_and_metadata_size
})()`

export class Heaps {
  /** For the name of each thread, how to send it a message. */
  private readonly threads = new Map<string, (message: string) => void>()
  private readonly answers = new EventEmitter()
  private readonly sockets: WebSocket[] = []
  private lastId = 0

  /** Attaches to all processes that have printed the address of their inspector. */
  async attach(output: string): Promise<void> {
    for (const [url] of output.matchAll(/ws:\/\/127\.0\.0\.1:\d+\/[\w-]{36}/g)) {
      const socket = new WebSocket(url)
      const process = `process-${this.sockets.push(socket)}`
      await once(socket, 'open')
      this.follow(process, socket)
      await this.call(process, 'NodeWorker.enable', { waitForDebuggerOnStart: false })
    }
    assert(this.sockets.length > 0, 'the broker has printed no address of an inspector')
  }

  /** The bytes of objects and buffers that each thread keeps after a garbage collection. */
  async measure(): Promise<Map<string, number>> {
    const bytes = new Map<string, number>()
    for (const thread of this.threads.keys()) {
      const used = await this.evaluate(thread, usedBytes)
      if (used !== undefined) bytes.set(thread, used as number)
    }
    return bytes
  }

  async writeSnapshot(thread: string, file: string): Promise<void> {
    await this.evaluate(
      thread,
      `process.getBuiltinModule('v8').writeHeapSnapshot(${JSON.stringify(file)})`,
    )
  }

  /** A process does not exit while an inspector is attached. */
  detach(): void {
    for (const socket of this.sockets) socket.terminate()
  }

  private follow(process: string, socket: WebSocket): void {
    const workers = new Map<string, string>()
    this.threads.set(process, (message) => socket.send(message))
    socket.on('message', (data) => {
      const { id, method, params, result } = JSON.parse(String(data))
      const sessionId = params?.sessionId
      const worker = workers.get(sessionId) ?? ''
      if (method === 'NodeWorker.attachedToWorker') {
        const name = `${process}-${params.workerInfo.title.match(/\w+/g).join('-')}`
        workers.set(sessionId, name)
        this.threads.set(name, (message) =>
          socket.send(
            JSON.stringify({
              id: 0,
              method: 'NodeWorker.sendMessageToWorker',
              params: { sessionId, message },
            }),
          ),
        )
      } else if (method === 'NodeWorker.detachedFromWorker') {
        this.threads.delete(worker)
        this.answers.emit(worker)
      } else if (method === 'NodeWorker.receivedMessageFromWorker')
        this.answers.emit(worker, JSON.parse(params.message).result)
      else if (id > 0) this.answers.emit(process, result)
    })
  }

  private evaluate(thread: string, expression: string): Promise<unknown> {
    return this.call(thread, 'Runtime.evaluate', { expression })
  }

  /** Returns undefined if the thread has ended meanwhile. */
  private async call(thread: string, method: string, params: object): Promise<unknown> {
    this.threads.get(thread)?.(JSON.stringify({ id: ++this.lastId, method, params }))
    const [answer] = await within(`${thread} answers`, once(this.answers, thread), 120_000)
    assert(answer?.exceptionDetails === undefined, answer?.result?.description)
    return answer?.result?.value
  }
}
