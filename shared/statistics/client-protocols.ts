// What clients speak, with the names that RabbitMQ's metrics have for it. As there, the HTTP API counts as
// AMQP 0-9-1.

/** The row of a protocol has its index here, plus 1, as its id. */
export const clientProtocols = [
  'amqp091',
  'amqp10',
  'mqtt310',
  'mqtt311',
  'mqtt50',
  'stream',
  'STOMP 1.0',
  'STOMP 1.1',
  'STOMP 1.2',
] as const

export type ClientProtocol = (typeof clientProtocols)[number]
