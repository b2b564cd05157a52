// What only clients of the stream protocol have, with RabbitMQ's names after `rabbitmq_`.

import { ProtocolColumn } from '../../../shared/statistics/columns.ts'
import type { MetricHead } from './exposition.ts'
import type { CounterMetric, Families } from './metrics.ts'

export const lagFamilies: Families<MetricHead> = {
  stream_consumer_metrics: [
    {
      name: 'stream_consumer_max_offset_lag',
      type: 'gauge',
      help: 'Messages that the slowest consumer has still to be sent',
    },
  ],
}

/** By response code. */
const errorNames = {
  2: 'stream_does_not_exist',
  3: 'subscription_id_already_exists',
  4: 'subscription_id_does_not_exist',
  5: 'stream_already_exists',
  6: 'stream_not_available',
  7: 'sasl_mechanism_not_supported',
  8: 'authentication_failure',
  9: 'sasl_error',
  10: 'sasl_challenge',
  11: 'sasl_authentication_failure_loopback',
  12: 'vhost_access_failure',
  13: 'unknown_frame',
  14: 'frame_too_large',
  15: 'internal_error',
  16: 'access_refused',
  17: 'precondition_failed',
  18: 'publisher_does_not_exist',
}

export const streamErrorMetrics: readonly CounterMetric[] = Object.entries(errorNames).map(
  ([code, name]) => ({
    name: `global_stream_error_${name}_total`,
    type: 'counter',
    help: `Errors with the response code ${code}`,
    columns: [ProtocolColumn.errors + Number(code)],
  }),
)
