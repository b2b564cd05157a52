// The names of the limits that operators can set. RabbitMQ has all of them but `max-publish-rate`.

export const vhostLimitNames: readonly string[] = [
  'max-connections',
  'max-queues',
  'max-publish-rate',
]
export const userLimitNames: readonly string[] = [
  'max-connections',
  'max-channels',
  'max-publish-rate',
]
