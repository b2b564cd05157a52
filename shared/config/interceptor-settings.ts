// Settings for what the broker adds to messages on their way, a part of the table in schema.ts.

/** The rows, with literal types. */
export const interceptorSettings = {
  'message_interceptors.incoming.set_header_timestamp.overwrite': {
    type: 'enum',
    default: 'off',
    values: ['off', 'true', 'false'],
    doc: 'Published messages get their time of arrival as `timestamp` and as the header `timestamp_in_ms`. `true` replaces what the publisher has put there, and `false` keeps it.',
  },
  'message_interceptors.incoming.set_header_routing_node.overwrite': {
    type: 'enum',
    default: 'off',
    values: ['off', 'true', 'false'],
    doc: 'Published messages get the name of the node that has received them as the header `x-routed-by`. `true` replaces what the publisher has put there, and `false` keeps it.',
  },
  'message_interceptors.outgoing.timestamp.enabled': {
    type: 'boolean',
    default: false,
    doc: 'Messages for clients of AMQP and STOMP get their time of delivery as the header `x-opt-rabbitmq-sent-time`.',
  },
  'mqtt.message_interceptors.incoming.set_client_id_annotation.enabled': {
    type: 'boolean',
    default: false,
    doc: 'Messages of MQTT clients get the client id as the header `x-opt-mqtt-client-id`.',
  },
} as const
