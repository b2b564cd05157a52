// The settings that MQTT and STOMP over WebSocket have alike, a part of the table in schema.ts.

const origins = {
  type: 'list',
  default: [],
  doc: 'Origins whose pages may open a WebSocket, as `https://shop.example`; `same_origin`: the host and port that the page dials; unset or `*`: any. Pages of other machines count as local for `loopback_users` only if they are listed by name.',
} as const

const strict = {
  type: 'boolean',
  default: false,
  doc: 'Whether `allow_origins` also keeps out clients that send no origin. Those are no browsers, and could send any.',
} as const

const hsts = {
  type: 'string',
  default: '',
  doc: 'The header `Strict-Transport-Security`, such as `max-age=31536000`.',
} as const

const sockets = {
  type: 'integer',
  default: 'infinity',
  min: 1,
  max: 1000000000,
  doc: 'Sockets on each of these listeners, in each thread. Further ones are closed.',
} as const

type Web = 'web_mqtt' | 'web_stomp'

export const websocketSettings: Record<`${Web}.allow_origins`, typeof origins> &
  Record<`${Web}.strict_origin_validation`, typeof strict> &
  Record<`${Web}.max_connections`, typeof sockets> &
  Record<`${Web}.hsts.policy`, typeof hsts> = {
  'web_mqtt.allow_origins': origins,
  'web_mqtt.strict_origin_validation': strict,
  'web_mqtt.hsts.policy': hsts,
  'web_mqtt.max_connections': sockets,
  'web_stomp.allow_origins': origins,
  'web_stomp.strict_origin_validation': strict,
  'web_stomp.hsts.policy': hsts,
  'web_stomp.max_connections': sockets,
}
