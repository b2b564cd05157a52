// The tables of the key-value store whose keys begin with the decimal id of a vhost and a zero byte. Their rows
// are removed when the vhost is gone (core/shard/requests/vhost-rows.ts).

export const vhostTables: readonly string[] = [
  'mqtt.session',
  'mqtt.filter',
  'mqtt.member',
  'mqtt.note',
  'migration.retained',
  'mqtt.released',
  'mqtt.sent',
  'mqtt.retained',
  'mqtt.will',
  'queue.consumed',
  'shovel.place',
  'shovel.queue',
]
