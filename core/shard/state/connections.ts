// What a shard knows of gateways, and of the connections and channels that are open through them.

import { Doorbell } from '../../../shared/bus/doorbell.ts'
import { ControlAssembler, Lane } from '../../../shared/bus/lane.ts'
import type { LinkMemory } from '../../../shared/bus/link.ts'
import { RingReader, RingWriter } from '../../../shared/bus/ring.ts'
import type { SlabReclaimer } from '../../../shared/bus/slab-reclaimer.ts'
import { noBytes } from '../../../shared/bytes/empty.ts'
import type { ByteView } from '../../../shared/bytes/view.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import type { Limit } from '../../../shared/limit-names.ts'
import type { Arrival } from '../../../shared/links/migration.ts'
import type { ClientProtocol } from '../../../shared/statistics/client-protocols.ts'
import type { UserRecord, VhostRecord } from '../../../shared/topology/records.ts'
import type { Rights } from '../../../shared/topology/rights.ts'
import { ConfirmTracker } from '../../model/confirm/confirm-tracker.ts'
import type { Consumer, ConsumerChannel, Outlet, Window } from '../../model/queue/consumer.ts'
import { DeliveryBudget } from '../../model/queue/delivery-budget.ts'
import type { Receipt } from '../../model/queue/receipt.ts'
import { Unacked } from '../../model/queue/unacked.ts'
import type { UnwrittenBytes } from '../../model/queue/unwritten-bytes.ts'
import type { PublishRoute } from './route-cache.ts'
import type { StreamPublisher } from './stream-publisher.ts'

/**
 * A shard's end of the link to one gateway. The gateway numbers its connections, channels and
 * consumers, and those numbers are the indexes of the arrays here.
 */
export class GatewayEnd implements Outlet {
  readonly id: number
  readonly name: string
  readonly lane: Lane
  readonly in: RingReader
  readonly bell: Doorbell
  readonly assembler: ControlAssembler
  readonly lastReference: Float64Array
  /**
   * The gateway sees how far the log is synced. So it can be sent confirms early, and holds them back
   * until their messages are durable.
   */
  readonly holdsConfirms: boolean
  readonly stalled: Consumer[]
  /** The bytes of the answers that were sent since the ring last had room for stalled consumers. */
  answerBytes = 0
  readonly deliveryBudget: DeliveryBudget<Consumer>
  readonly connections: (ShardConnection | undefined)[]
  readonly channels: (ShardChannel | undefined)[]
  readonly consumers: (Consumer | undefined)[]
  connectionCount: number
  /** When the messages came that it has published last, in the clock's milliseconds; 0: it did not say. */
  arrival: number
  /** It sends nothing more, since the leader of the cluster hands over, but it still reads. */
  isLeaving = false
  /** The gateway has ended, so nothing is read from its rings or written to them any more. */
  lost: boolean

  constructor(
    memory: LinkMemory,
    bell: SharedArrayBuffer,
    name: string,
    reclaimer: SlabReclaimer,
    remote?: UnwrittenBytes,
  ) {
    const writer = new RingWriter(memory.toGateway)
    this.id = memory.id
    this.name = name
    this.bell = new Doorbell(bell)
    this.lane = new Lane(writer, this.bell)
    this.in = new RingReader(memory.toShard)
    this.assembler = new ControlAssembler()
    this.lastReference = reclaimer.watch(memory.id, writer, new Int32Array(memory.pins))
    this.holdsConfirms = memory.confirms !== undefined
    this.stalled = []
    this.deliveryBudget = new DeliveryBudget(writer, remote)
    this.connections = []
    this.channels = []
    this.consumers = []
    this.connectionCount = 0
    this.arrival = 0
    this.lost = false
  }
}

export class ShardConnection implements Window {
  /** The number that the gateway has given the connection. */
  readonly id: number
  /** Names the connection as the owner of exclusive queues. Unique while the node runs. */
  readonly owner: string
  readonly end: GatewayEnd
  readonly user: string
  readonly vhost: VhostRecord
  /** A number for user, vhost and protocol, by which the route cache tells publishers apart. */
  scope: number
  /** Undefined if the user's permissions are in the broker's own database. */
  rights: Rights | undefined = undefined
  /** The timer that closes the connection when its token expires; -1: there is none. */
  expiryTimer = -1
  /** The client id of MQTT; undefined for other protocols. */
  readonly clientId: string | undefined
  /** What the client calls it, for operators. */
  givenName: string | undefined = undefined
  /** Undefined unless it is a migration's own. */
  arrival: Arrival | undefined = undefined
  /** The limit of its node that it counts for. */
  limit: Limit | undefined = undefined
  readonly protocol: ClientProtocol
  readonly channels: Set<ShardChannel>
  readonly stalled: Consumer[]
  bytes: number
  /**
   * The gateway reads nothing from this connection before this time of the shard's clock, because it
   * has published faster than a rate allows (see publish-rates.ts).
   */
  heldUntil: number
  /** What waits behind its messages to many queues (see FanOutScheduler); undefined: nothing. */
  backlog: (() => boolean)[] | undefined

  constructor(
    id: number,
    owner: string,
    end: GatewayEnd,
    user: UserRecord['name'],
    vhost: VhostRecord,
    window: number,
    clientId?: string,
    protocol: ClientProtocol = 'amqp091',
  ) {
    this.id = id
    this.owner = owner
    this.end = end
    this.user = user
    this.vhost = vhost
    this.scope = 0
    this.clientId = clientId
    this.protocol = protocol
    this.channels = new Set()
    this.stalled = []
    this.bytes = window
    this.heldUntil = 0
    this.backlog = undefined
  }

  /** Its name at the gateway, such as `127.0.0.1:50000 -> 127.0.0.1:5672`. */
  get name(): string {
    return this.owner.slice(0, this.owner.lastIndexOf(' '))
  }
}

/** A message that a transaction publishes when it commits. */
export interface TransactedPublish {
  readonly row: number
  readonly flags: number
}

export class ShardChannel implements ConsumerChannel, Receipt {
  readonly id: number
  /** What the client calls it; undefined in protocols that number no channels. */
  readonly number: number | undefined
  /** The limit of its node that it counts for. */
  limit: Limit | undefined = undefined
  readonly connection: ShardConnection
  readonly outlet: GatewayEnd
  readonly window: Window
  readonly unacked: Unacked
  readonly convertsHeaders: boolean
  readonly consumers: Set<Consumer>
  readonly starved: Consumer[]
  readonly confirms: ConfirmTracker
  tokenMode: boolean
  tokens: number
  /** The gateway was asked for tokens (Record.want) and has not given any yet. */
  wanting: boolean
  /** The channel is on the list of those whose confirms may have advanced. */
  confirmsDirty: boolean
  /** The channel is on the list of those whose confirms wait for the log. */
  waitsForLog: boolean
  /** A publish was refused, so everything else that the channel sends before it is closed is ignored. */
  failed: boolean
  closed: boolean
  /** It has published something through this shard. */
  publishes: boolean
  /** What the channel publishes to, if its client speaks the stream protocol. */
  publisher: StreamPublisher | undefined
  /** A delivery of the channel was unacknowledged for too long, and the gateway was told. */
  timedOut: boolean
  /** The ids of the deliveries that were taken back from consumers, which are paused until they settle them. */
  released: Map<Consumer, Set<number>> | undefined = undefined
  /**
   * Exchange name and routing key of the last publish, and its route. Most channels publish many
   * messages with the same ones, so this saves looking into the route cache.
   */
  lastKey: ByteView
  lastKeySize: number
  lastRoute: PublishRoute | undefined
  readonly held: TransactedPublish[]
  /**
   * The request to commit a transaction that is answered when all `commitOpen` publishes of the
   * transaction are durable; 0: there is none.
   */
  commitRequest: number
  commitOpen: number
  commitRefused: boolean
  /** It has published through a deduplicating exchange, which routes messages later. */
  usesDeduplication = false
  /** The number in `confirms` of its last publish with `EntryFlag.once`. */
  lastQos2: number | undefined = undefined
  /** Set while a requeue is spread over turns. It has to be called before another range is settled. */
  finishRequeue: (() => void) | undefined = undefined
  /** See Receipt. Set only if the protocol can tell its client which queue it was. */
  refusedBy?: (sequence: number, target: number) => void

  private readonly onConfirmed: (channel: ShardChannel) => void

  /** `onConfirmed` is called when confirms of the channel may have advanced. */
  constructor(
    id: number,
    connection: ShardConnection,
    clock: { readonly now: number },
    onConfirmed: (channel: ShardChannel) => void,
    number?: number,
  ) {
    this.onConfirmed = onConfirmed
    this.id = id
    this.number = number
    this.connection = connection
    this.outlet = connection.end
    this.window = connection
    this.unacked = new Unacked(clock)
    this.consumers = new Set()
    this.convertsHeaders = connection.protocol !== 'amqp091'
    this.starved = []
    this.confirms = new ConfirmTracker()
    this.tokenMode = false
    this.tokens = 0
    this.wanting = false
    this.confirmsDirty = false
    this.waitsForLog = false
    this.failed = false
    this.closed = false
    this.publishes = false
    this.publisher = undefined
    this.timedOut = false
    this.lastKey = viewOf(noBytes)
    this.lastKeySize = -1
    this.lastRoute = undefined
    this.held = []
    this.commitRequest = 0
    this.commitOpen = 0
    this.commitRefused = false
  }

  // HOT: once per publish to be confirmed
  /** See Receipt. The channel is the receipt of each of its publishes that has to be confirmed. */
  placed(answers: number, position: number, refused: boolean, isFirm: boolean): number {
    const sequence = this.confirms.push(answers, position, isFirm)
    if (refused) this.confirms.refuse(sequence)
    if (!this.confirmsDirty) this.onConfirmed(this)
    return sequence
  }

  /** See Receipt. */
  answered(sequence: number, refused: boolean): void {
    this.confirms.answer(sequence, refused)
    this.onConfirmed(this)
  }
}
