// Settings of the exchange `amq.rabbitmq.event`, for which RabbitMQ has the plugin rabbitmq_event_exchange.

export const eventSettings = {
  'event_exchange.enabled': {
    type: 'boolean',
    default: false,
    derived: 'whether `enabled_plugins` has `rabbitmq_event_exchange`',
    doc: 'Publish what happens in all virtual hosts to the exchange `amq.rabbitmq.event`.',
  },
  'event_exchange.vhost': {
    type: 'string',
    default: '',
    derived: '`default_vhost`',
    doc: 'The virtual host of that exchange. It is created at the start.',
  },
  'event_exchange.protocol': {
    type: 'enum',
    values: ['amqp_0_9_1', 'amqp_1_0'],
    default: 'amqp_0_9_1',
    doc: 'Whether an event has its facts in headers, or in the message annotations of AMQP 1.0.',
  },
  'event_exchange.runtime_parameters.include_value': {
    type: 'boolean',
    default: false,
    doc: 'Whether `parameter.set` has the value of the parameter. The secrets of links are masked, as in the HTTP API.',
  },
} as const
