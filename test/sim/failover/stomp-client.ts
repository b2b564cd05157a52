// A client of STOMP that asks for a receipt of each frame, and acknowledges each message at once.

import type { Socket } from 'node:net'
import type { Protocol } from '../../../gateways/host/protocol.ts'
import { stomp } from '../../../gateways/stomp/index.ts'
import type { StompFrame } from '../../support/stomp-client.ts'
import { StompClient as RawClient } from '../../support/stomp-client.ts'
import type { Task } from './scheduler.ts'
import { ScriptedClient } from './scripted-client.ts'

export abstract class StompClient extends ScriptedClient<StompFrame> {
  protected readonly protocol: Protocol = stomp
  private raw!: RawClient

  protected abstract onMessage(body: string): void

  protected attach(socket: Socket): () => StompFrame[] {
    this.raw = new RawClient(socket)
    return () => this.raw.frames.splice(0)
  }

  protected describe({ command, headers, body }: StompFrame): string {
    return `${command} ${headers['message'] ?? ''} ${body}`
  }

  protected takes(frame: StompFrame): boolean {
    if (frame.command === 'ERROR') return this.giveUp(frame)
    if (frame.command !== 'MESSAGE') return false
    this.onMessage(String(frame.body))
    const id = frame.headers['ack']
    if (id !== undefined) this.raw.send('ACK', { id })
    return true
  }

  protected *logIn(): Task {
    this.raw.send('CONNECT', { 'accept-version': '1.2', login: 'guest', passcode: 'guest' })
    yield* this.next('CONNECTED')
  }

  protected *call(command: string, headers: Record<string, string>, body = ''): Task {
    this.note(`sent ${command} ${body}`)
    this.raw.send(command, { ...headers, receipt: '1' }, body)
    yield* this.next('RECEIPT')
  }
}
