// A session of the stream protocol between a client that writes frames and shards that do as a test says.

import { Buffer } from 'node:buffer'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { stream } from '../../../../gateways/stream/index.ts'
import { Command, plain, text, u8, u16, u32 } from '../../../support/stream-peer.ts'
import type { RigOptions } from '../../gateway-rig.ts'
import { GatewayRig } from '../../gateway-rig.ts'

const { config } = loadConfig({ env: {}, set: [] })

export class StreamRig extends GatewayRig {
  private told: Buffer = Buffer.alloc(0)
  private publishingId = 0

  constructor(options: RigOptions = {}) {
    super((host) => stream.createSession(host, { ...config, ...options.settings }), options)
  }

  send(key: number, ...parts: readonly Buffer[]): void {
    this.write(frame(key, ...parts))
  }

  /** Says all that comes before the vhost is open. */
  enter(): void {
    this.send(Command.authenticate, u32(1), plain('guest', 'guest'))
    this.send(Command.tune, u32(0), u32(0))
    this.send(Command.open, u32(2), text('/'))
  }

  /** Logs in and declares publisher 1 of stream `q`; forgets what was said until then. */
  login(): this {
    this.enter()
    this.send(Command.declarePublisher, u32(3), u8(1), text(''), text('q'))
    this.output()
    this.records.length = 0
    this.asked.length = 0
    return this
  }

  /** A frame that publishes one message through publisher 1. */
  publishBytes(body: string): Buffer {
    this.publishingId++
    const entry = [u32(0), u32(this.publishingId), u32(Buffer.byteLength(body)), Buffer.from(body)]
    return frame(Command.publish, u8(1), u32(1), ...entry)
  }

  /** The messages that the shards got, whatever records they came in. */
  override bodies(): string[] {
    const bodies: string[] = []
    for (const { body } of this.published()) {
      for (let at = 0; at < body.length;) {
        const end = at + 4 + body.readUInt32BE(at)
        bodies.push(body.toString('utf8', at + 4, end))
        at = end
      }
    }
    return bodies
  }

  /** What the client was told since the last call. */
  output(): Buffer {
    const { told } = this
    this.told = Buffer.alloc(0)
    return told
  }

  protected override onOutput(bytes: Buffer): void {
    this.told = Buffer.concat([this.told, bytes])
  }
}

export function frame(key: number, ...parts: readonly Buffer[]): Buffer {
  const body = Buffer.concat([u16(key), u16(1), ...parts])
  return Buffer.concat([u32(body.length), body])
}
