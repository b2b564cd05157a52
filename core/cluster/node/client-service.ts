// Starts and stops the gateway that serves the clients of a node, as the node joins the majority, pauses or is drained.

import { logReady } from '../../node/supervisor/node.ts'
import type { GatewayParts } from './node-gateway.ts'
import { NodeGateway } from './node-gateway.ts'

export type ServiceParts = Omit<GatewayParts, 'onServing'>

const restartMs = 500

export class ClientService {
  gateway: NodeGateway | undefined
  /** Whether all listeners take clients. */
  isOpen = false
  private readonly parts: ServiceParts
  private wasOpen = false
  private restart: NodeJS.Timeout | undefined
  /** Changes happen one after the other, since they use the same ports. */
  private changes: Promise<void> = Promise.resolve()

  constructor(parts: ServiceParts) {
    this.parts = parts
  }

  open(): Promise<void> {
    return this.change(() => this.tryStart())
  }

  close(reason: string): Promise<void> {
    return this.change(async () => {
      const { gateway } = this
      clearTimeout(this.restart)
      this.gateway = undefined
      this.isOpen = false
      await gateway?.stop(reason)
    })
  }

  private change(work: () => Promise<void> | void): Promise<void> {
    this.changes = this.changes
      .then(work)
      .catch(({ message }: Error) => this.parts.onFatal(message))
    return this.changes
  }

  private tryStart(): void {
    try {
      this.startGateway()
    } catch (error) {
      this.restartLater((error as Error).message)
    }
  }

  private startGateway(): void {
    const { log } = this.parts
    const isCurrent = (): boolean => this.gateway === gateway
    const onServing = (): void => {
      if (!isCurrent()) return
      if (this.wasOpen) log.info('clients are served again')
      else logReady(log)
      this.wasOpen = true
      this.isOpen = true
    }
    const gateway = new NodeGateway({ ...this.parts, onServing })
    this.gateway = gateway
    void gateway.ended.then((cause) => isCurrent() && this.restartLater(cause))
  }

  private restartLater(cause: string): void {
    this.isOpen = false
    this.parts.log.error(`the gateway has ended, starting it again in ${restartMs} ms`, {
      code: 'gateway_crashed',
      cause,
    })
    this.restart = setTimeout(() => this.tryStart(), restartMs)
  }
}
