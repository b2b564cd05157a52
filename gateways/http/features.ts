// RabbitMQ's feature flags that clients and tools look for, and its deprecated features.

import type { Config } from '../../shared/config/schema.ts'
import type { Topology } from '../../shared/topology/topology.ts'

/** These mark steps of RabbitMQ's own development. Scripts such as Ansible's fail if one is unknown. */
const internalFlags = `classic_mirrored_queue_version classic_queue_type_delivery_support
  delete_ra_cluster_mqtt_node direct_exchange_routing_v2 feature_flags_v2 khepri_db listener_records_in_ets
  message_containers_deaths_v2 quorum_queue_non_voters rabbit_mqtt_qos0_queue rabbitmq_4.0.0 rabbitmq_4.1.0
  rabbitmq_4.2.0 rabbitmq_4.3.0 rabbitmq_4.4.0 restart_streams stream_sac_coordinator_unblock_group
  stream_update_config_command tie_binding_to_dest_with_keep_while_cond topic_binding_projection_v4
  topic_binding_projection_v5 track_qq_members_uids tracking_records_in_ets`.split(/\s+/)

/** What the flags stand for is a part of every node here: none can be switched on or off. */
export const featureFlags: Readonly<Record<string, string>> = {
  detailed_queues_endpoint: 'GET /api/queues/detailed gives all fields of queues',
  drop_unroutable_metric: 'Unroutable messages that are dropped are counted',
  empty_basic_get_metric: 'Attempts to get a message from an empty queue are counted',
  implicit_default_bindings: 'Queues are reached by their names without a stored binding',
  maintenance_mode_status: 'Nodes can be drained for maintenance',
  message_containers: 'Messages keep what each protocol has given them',
  mqtt_v5: 'MQTT 5.0',
  quorum_queue: 'Queues of the type quorum',
  rabbit_exchange_type_local_random: 'Exchanges of the type x-local-random',
  stream_filtering: 'Filters of streams',
  stream_queue: 'Queues of the type stream',
  stream_single_active_consumer: 'Groups of stream consumers of which one is active',
  user_limits: 'Limits of connections and channels for each user',
  virtual_host_metadata: 'Descriptions, tags and default queue types of virtual hosts',
  ...Object.fromEntries(
    internalFlags.map((name) => [
      name,
      'Concerns the inside of RabbitMQ, and changes nothing here',
    ]),
  ),
}

interface DeprecatedFeature {
  readonly name: string
  readonly setting: keyof Config & `deprecated_features.permit.${string}`
  readonly phase: 'permitted_by_default' | 'denied_by_default'
  readonly description: string
  /** Whether something of it is there now; undefined: nobody can tell. */
  readonly isUsed?: (topology: Topology) => boolean
}

export const deprecatedFeatures: readonly DeprecatedFeature[] = [
  {
    name: 'amqp_address_v1',
    setting: 'deprecated_features.permit.amqp_address_v1',
    phase: 'denied_by_default',
    description: 'Addresses of AMQP 1.0 in the form of RabbitMQ 3',
  },
  {
    name: 'global_qos',
    setting: 'deprecated_features.permit.global_qos',
    phase: 'permitted_by_default',
    description: 'One prefetch limit for all consumers of a channel',
  },
  {
    name: 'transient_nonexcl_queues',
    setting: 'deprecated_features.permit.transient_nonexcl_queues',
    phase: 'permitted_by_default',
    description: 'Queues that are neither durable nor exclusive',
    isUsed: ({ queuesById }) =>
      [...queuesById.values()].some(({ durable, owner }) => !durable && owner === undefined),
  },
]
