// The public types of the package: a broker for tests. This file imports nothing, so that its declarations
// are all that users need.

/** Milliseconds, or a text such as `'250ms'`, `'30s'`, `'5m'`, `'1h30m'` or `'7d'`. */
export type Duration = number | string

export interface BrokerOptions {
  /**
   * `'manual'` (the default): the time of the queues stands still until `clock.advance` moves it.
   * `'running'`: it passes as usual, and `clock.advance` jumps ahead.
   */
  readonly clock?: 'manual' | 'running' | undefined
  /** The date that the clock shows at the start and after each reset. The default is the real one. */
  readonly now?: Date | number | undefined
  /** Settings by their names in `rabbitmq.conf`, such as `{ consumer_timeout: 60_000 }`. */
  readonly settings?: Readonly<Record<string, string | number | boolean>> | undefined
  /** The contents of a definitions file. They are imported at the start and after each reset. */
  readonly definitions?: object | undefined
  /** Gets the lines of the broker's log. Without it, nothing is logged. */
  readonly onLog?: ((line: LogLine) => void) | undefined
}

export interface LogLine {
  readonly level: 'debug' | 'info' | 'warn' | 'error'
  readonly message: string
  readonly [field: string]: unknown
}

/** A broker that runs on the thread of the test, and keeps everything in memory. */
export interface Broker extends AsyncDisposable {
  /** For clients of AMQP 0-9-1 and 1.0, with user and password. */
  readonly url: string
  readonly urls: BrokerUrls
  readonly clock: BrokerClock
  readonly faults: Faults
  /** A view of a queue or stream. Its methods throw while there is none of that name. */
  queue(name: string, vhost?: string): QueueView
  /** All queues of all virtual hosts, in the order of their declaration. */
  queues(): QueueStatus[]
  /** What clients have published, oldest first, even if it was consumed since. */
  published(filter?: MessageFilter): PublishedMessage[]
  /** What clients have published and no queue or subscription was bound for. */
  unroutable(filter?: MessageFilter): Message[]
  /** Waits until there are queues, and the condition holds for all of them. */
  waitFor(condition: QueueCondition, options?: WaitOptions): Promise<void>
  /** Waits until the broker has handled what clients have sent, and they have reacted to its answers. */
  idle(): Promise<void>
  /** Closes all connections, and begins again as a new broker with the same URLs. */
  reset(): Promise<void>
  /**
   * Ends all faults, and drops ready and delayed messages and the record of what was published.
   * Connections, consumers and declarations stay.
   */
  purge(): Promise<void>
  /** Closes all connections and listeners. */
  close(): Promise<void>
}

/** Where the broker listens. A URL is empty if a setting has switched its listener off. */
export interface BrokerUrls {
  readonly amqp: string
  readonly mqtt: string
  readonly stomp: string
  readonly stream: string
  readonly webMqtt: string
  readonly webStomp: string
  /** The HTTP API and the management page. */
  readonly http: string
  readonly prometheus: string
  /** Empty unless the setting `listeners.ssl` asks for TLS. */
  readonly amqps: string
}

export interface BrokerClock {
  /** Milliseconds since 1970. */
  now(): number
  /**
   * Moves the clock from one timer to the next. Whenever a client is sent something on the way, the clock
   * waits as `idle` does, so a retry that the client causes happens within the same call.
   */
  advance(duration: Duration): Promise<void>
}

export interface QueueView {
  status(): QueueStatus
  /** The messages that are ready for delivery, highest priority and oldest first. They stay in the queue. */
  messages(): Message[]
  /** The messages that consumers have got and not acknowledged. */
  unacked(): Message[]
  /** Waits until the queue exists and the condition holds. */
  waitFor(condition: QueueCondition, options?: WaitOptions): Promise<void>
}

export interface QueueStatus {
  readonly name: string
  readonly vhost: string
  /** `ready` and `unacked` together. */
  readonly messages: number
  readonly ready: number
  readonly unacked: number
  readonly consumers: number
}

export type QueueCondition = (queue: QueueStatus) => boolean

export interface WaitOptions {
  /** In real time. The default is 4 s, which ends before the timeouts of Jest and Vitest do. */
  readonly timeout?: Duration | undefined
}

/** A message as plain data. It has only the properties that were set, so diffs stay short. */
export interface Message {
  readonly exchange: string
  readonly routingKey: string
  /** Parsed if the content type is JSON, else a string if the bytes are UTF-8, else the bytes. */
  readonly body: unknown
  /** The body as it was sent. It is not enumerable, so comparisons and diffs leave it out. */
  readonly bytes: Uint8Array
  readonly headers?: Readonly<Record<string, unknown>>
  readonly contentType?: string
  readonly contentEncoding?: string
  /** 2: persistent. */
  readonly deliveryMode?: number
  readonly priority?: number
  readonly correlationId?: string
  readonly replyTo?: string
  readonly expiration?: string
  readonly messageId?: string
  readonly timestamp?: number | bigint
  readonly type?: string
  readonly userId?: string
  readonly appId?: string
}

export interface PublishedMessage extends Message {
  /** The queues that it was routed to when it was published. A delayed message is routed later. */
  readonly queues: readonly string[]
}

/** Selects the messages that match all given fields exactly. */
export interface MessageFilter {
  readonly vhost?: string | undefined
  readonly exchange?: string | undefined
  readonly routingKey?: string | undefined
  /** One of the queues that the message is routed to. */
  readonly queue?: string | undefined
}

export interface Faults {
  /** Publishers get a negative confirm (`basic.nack`), and no queue gets their message. */
  refuseConfirms(options?: MessageFilter & Repetition): Fault
  /** The queues get the message, but its publisher never gets the confirm. */
  dropConfirms(options?: MessageFilter & Repetition): Fault
  /** Closes the socket of the next connection that comes to a certain frame. */
  cutConnection(options: CutOptions): Fault
  /** Closes the sockets of all clients now, without a closing handshake. */
  cutAllConnections(): void
  /** Raises the memory alarm: connections that publish get `connection.blocked`, and are not read. */
  blockPublishers(): Fault
  /** Raises the disk alarm, which blocks publishers, and refuses durable declarations. */
  fillDisk(): Fault
  /** After each delivery, a consumer gets nothing for `interval` on the broker's clock. */
  slowConsumer(options: SlowConsumerOptions): Fault
  /** Ends all faults. */
  clear(): void
}

export interface Fault extends Disposable {
  /** How many publishes, connections or deliveries it has affected. Alarms count nothing. */
  readonly hits: number
  end(): void
}

export interface Repetition {
  /** So many matches pass unharmed first. */
  readonly skip?: number | undefined
  /** The fault ends after so many hits. The default is 1 for a cut, and no limit for confirms. */
  readonly times?: number | undefined
}

/** Needs either `before` or `after`: the name of a frame, such as `'basic.ack'`, `'puback'` or `'SEND'`. */
export interface CutOptions extends Repetition {
  readonly before?: string | undefined
  readonly after?: string | undefined
  /** Who sends the frame. The default is either side. */
  readonly from?: 'client' | 'broker' | undefined
}

/** Without `queue` and `consumerTag`, all consumers are slowed down. */
export interface SlowConsumerOptions {
  readonly interval: Duration
  readonly queue?: string | undefined
  readonly consumerTag?: string | undefined
}
