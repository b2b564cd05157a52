// Where a node listens, as its threads and the other nodes of its cluster are told.

/** An address where the node listens, with the name that RabbitMQ has for the protocol. */
export interface ListeningAddress {
  readonly protocol: string
  readonly address: string
  readonly port: number
}
