import { expect, test } from 'vitest'
import { digestSettings } from '../../../../core/cluster/node/setting-digests.ts'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { differingSettings } from '../../../../shared/cluster.ts'

const digest = (set: string[]) => digestSettings(loadConfig({ env: {}, set }).config)
const ranges = ['allowed_addresses.ada=10.0.0.0/8', 'allowed_addresses.bob=10.1.0.0/16']

test.each([
  [['loopback_users=none'], ['heartbeat=5'], ['heartbeat', 'loopback_users']],
  [['default_pass=one'], ['default_pass=other'], ['default_pass']],
  [ranges, ranges.slice(1), ['allowed_addresses']],
  [ranges, ranges.toReversed(), []],
  [['heartbeat=60'], [], []],
  [['max_message_size=1MiB'], ['max_message_size=1048576'], []],
  [['data_dir=/a', 'listeners.tcp.a=1', 'log.audit.file=/b', 'cluster_name=c', 'shards=7'], [], []],
])('nodes with %j and %j differ in %j', (one, other, keys) => {
  expect(differingSettings(digest(one), digest(other))).toEqual(keys)
})

test('a node that is down differs in nothing', () => {
  expect(differingSettings(digest(ranges), undefined)).toEqual([])
})
