// What a node tells the others of its settings, so that a difference is seen before a takeover brings it into effect.

import { createHmac } from 'node:crypto'
import type { SettingDigests } from '../../../shared/cluster.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { settingTable } from '../../../shared/config/schema.ts'
import { loadConfig } from '../../node/config/load.ts'
import { deriveKey } from './cluster-plan.ts'

/** These describe a machine or its surroundings, as the addresses of listeners do. */
const ownSettings = [
  /file$|^data_dir$|^load_definitions$|\.signing_keys$|\.sni_hosts$|(ssl|ssl_options|tls)\.password$/,
  /\.ip$|\.advertised_|\.allow_plain_ports$|proxy_protocol$|^tcp_listen_options\./,
  /^auth_ldap\.(servers|port)$|^auth_http\.\w+_path$/,
  /^(vm_memory_high_watermark|disk_free_limit|gateways|log|cluster_formation)\./,
  /^(channel_max_per_node|(mqtt|stomp|stream)\.max_connections)$/,
  /^total_memory_available_override_value$/,
  /^standby\.(listen|primary|buffer)$/,
  /^(shards|shard_thread|thread_timeout|queue_memory_budget|max_connections|core_dumps|cluster_name|node_tags)$/,
  /^cluster\.(nodes?|secret|port|nats_server|failure_timeout|standby|leaders)$/,
  /^standby\.(listen|primary)$/,
]

/** The digests are keyed, since some settings are passwords. */
export function digestSettings(config: Config): SettingDigests {
  const secret = deriveKey(config, 'settings')
  const defaults = loadConfig({ env: {}, set: [] }).config
  const digests: Record<string, string> = {}
  for (const key of Object.keys(settingTable) as (keyof Config)[]) {
    if (settingTable[key]?.type === 'listeners' || ownSettings.some((own) => own.test(key)))
      continue
    const text = canonical(config, key)
    if (text === canonical(defaults, key)) continue
    digests[key] = createHmac('sha256', secret).update(text).digest('base64').slice(0, 8)
  }
  return digests
}

/** The order of the lines in a file makes no difference, but that of a numbered list does. */
function canonical(config: Config, key: keyof Config): string {
  const value = config[key]
  return Array.isArray(value) && settingTable[key]?.type !== 'list'
    ? value
        .map((each) => JSON.stringify(each))
        .sort()
        .join()
    : JSON.stringify(value)
}
