// Where a node listens, as its threads and the other nodes of its cluster are told.

/** An address where the node listens, with the name that RabbitMQ has for the protocol. */
export interface ListeningAddress {
  readonly protocol: string
  readonly address: string
  readonly port: number
}

export function listeningLine({ address, port, protocol }: ListeningAddress): string {
  return `listening: ${protocol} on ${formatAddress(address, port)}`
}

export function formatAddress(address: string, port: number): string {
  return `${formatHost(address)}:${port}`
}

/** Puts an IPv6 address in brackets, as URLs have it. */
export function formatHost(host: string): string {
  return host.includes(':') && socketPathOf(host) === undefined ? `[${host}]` : host
}

/** The path, if a listener's host stands for a Unix socket. */
export function socketPathOf(host: string): string | undefined {
  return host.startsWith('unix:') ? host.slice('unix:'.length) : undefined
}
