// What a client presents when it logs in, and where it comes from.

/** How a client proves who it is. */
export interface Credentials {
  readonly mechanism: string
  readonly user: string
  /** Undefined if the transport has proved the user's identity, as a TLS certificate does. */
  readonly password: string | undefined
  /** Whether the client connects from the broker's own machine. */
  readonly loopback: boolean
  /** Set if a browser on this machine connects for a page from elsewhere, which does not count as `loopback`. */
  readonly foreignOrigin?: string | undefined
  /** Where the client connects from, without the port. */
  readonly address: string
  /** If the address is not that of whoever has chosen the password, guesses are counted under this instead. */
  readonly source?: string
  /** The protocol as RabbitMQ names it in its counts of logins, such as `amqp091`. */
  readonly protocol: string
  /** Only MQTT and STOMP clients name it at the login. */
  readonly vhost?: string
  /** Only MQTT clients have one. */
  readonly clientId?: string
}

/** Whether a secret has the form of a signed token. */
export function isJwt(secret: string): boolean {
  return /^e[\w-]+\.[\w-]+\.[\w-]*$/.test(secret)
}
