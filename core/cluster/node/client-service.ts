// Starts and stops the gateways that serve the clients of a node, as the node joins the majority, pauses or is drained.

import type { GatewayMail } from '../../../shared/bus/mail.ts'
import { countGateways } from '../../../shared/config/gateway-threads.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { ProtocolName } from '../../../shared/config/services.ts'
import { countListeners, protocolNames } from '../../../shared/config/services.ts'
import { nodeGatewayArenaBytes } from '../../node/supervisor/memory-plan.ts'
import { logReady } from '../../node/supervisor/node.ts'
import { ticketSecrets } from '../../node/supervisor/ticket-secrets.ts'
import type { ServiceParts } from './node-gateway.ts'
import { NodeGateway } from './node-gateway.ts'

interface Plan {
  /** Leaders tell gateways apart by their names. */
  readonly name: string
  readonly protocols: readonly ProtocolName[]
  /** It is started when the gateway that opens the ports of this protocol has done so. */
  readonly joins?: ProtocolName
}

const restartMs = 500

export class ClientService {
  readonly gateways: Set<NodeGateway> = new Set()
  private readonly parts: ServiceParts
  private readonly plans: readonly Plan[]
  private readonly serving: Set<Plan> = new Set()
  /** Those that have served since the service was opened. */
  private readonly opened: Set<Plan> = new Set()
  private readonly restarts: Map<Plan, NodeJS.Timeout> = new Map()
  private readonly renewTicketSecret = ticketSecrets((mail) => this.post(mail))
  private wasOpen = false
  /** Changes happen one after the other, since they use the same ports. */
  private changes: Promise<void> = Promise.resolve()

  constructor(parts: ServiceParts) {
    this.parts = parts
    this.plans = planGateways(parts.name, parts.config)
  }

  /** Whether all listeners take clients. */
  get isOpen(): boolean {
    return this.serving.size === this.plans.length
  }

  /** How many gateways take clients. */
  get servingCount(): number {
    return this.serving.size
  }

  open(): Promise<void> {
    return this.change(() => {
      for (const plan of this.plans) if (plan.joins === undefined) this.tryStart(plan)
    })
  }

  close(reason: string): Promise<void> {
    return this.change(async () => {
      const gateways = [...this.gateways]
      for (const timer of this.restarts.values()) clearTimeout(timer)
      for (const set of [this.gateways, this.serving, this.opened]) set.clear()
      await Promise.all(gateways.map((gateway) => gateway.stop(reason)))
    })
  }

  post(mail: GatewayMail): void {
    for (const gateway of this.gateways) gateway.post(mail)
  }

  private change(work: () => Promise<void> | void): Promise<void> {
    this.changes = this.changes
      .then(work)
      .catch(({ message }: Error) => this.parts.onFatal(message))
    return this.changes
  }

  private tryStart(plan: Plan): void {
    try {
      this.startGateway(plan)
    } catch (error) {
      this.restartLater(plan, (error as Error).message)
    }
  }

  private startGateway(plan: Plan): void {
    const { gateways, parts } = this
    const gateway: NodeGateway = new NodeGateway(parts, {
      ...plan,
      arenaBytes: nodeGatewayArenaBytes(parts.config, this.plans.length),
      joinsPorts: plan.joins !== undefined || this.opened.has(plan),
      onServing: () => gateways.has(gateway) && this.onServing(plan),
    })
    gateways.add(gateway)
    void gateway.ended.then((cause) => gateways.delete(gateway) && this.restartLater(plan, cause))
  }

  private onServing(plan: Plan): void {
    const { log } = this.parts
    this.serving.add(plan)
    const joining = this.plans.filter(({ joins }) => joins && plan.protocols.includes(joins))
    if (joining.length > 0) this.renewTicketSecret()
    if (plan.joins === undefined && !this.opened.has(plan))
      for (const next of joining) this.tryStart(next)
    this.opened.add(plan)
    if (!this.isOpen) return
    if (this.wasOpen) log.info('clients are served again')
    else logReady(log)
    this.wasOpen = true
  }

  private restartLater(plan: Plan, cause: string): void {
    this.serving.delete(plan)
    this.parts.log.error(`the gateway has ended, starting it again in ${restartMs} ms`, {
      code: 'gateway_crashed',
      ...(this.plans.length > 1 && { gateway: plan.name }),
      cause,
    })
    const timer = setTimeout(() => this.tryStart(plan), restartMs)
    this.restarts.set(plan, timer)
  }
}

/** The first has the name of the node. It serves AMQP, and the protocols that ask for no workers. */
function planGateways(node: string, config: Config): Plan[] {
  const countOf = (protocol: ProtocolName): number =>
    countListeners(config, protocol) === 0 ? 0 : countGateways(config, protocol)
  const shared = protocolNames.filter((each) => each === 'amqp' || countOf(each) === 0)
  const plans: Plan[] = [{ name: node, protocols: shared }]
  for (const protocol of protocolNames) {
    const [name, protocols] = [`${node}/${protocol}`, [protocol]]
    if (!shared.includes(protocol)) plans.push({ name, protocols })
    for (let number = 2; number <= countOf(protocol); number++)
      plans.push({ name: `${name}-${number}`, protocols, joins: protocol })
  }
  return plans
}
