// Verbs of RabbitMQ's tools that Warren does not support. Their error messages say what to do instead.

import { CliError, exitCodes } from '../errors.ts'
import type { Verb } from '../verb.ts'

const stop = 'send the process SIGTERM (or Ctrl-C), and it writes everything to disk and ends'
const placed =
  'a queue has the replicas of its shard group, which `warren cluster join` and `warren cluster leave` move'
const status = '`warren cluster status` shows which nodes lead, and how far the others lag'
const emptied = 'stop the broker, delete its data directory and start it again'

const instead: Readonly<Record<string, string>> = {
  stop,
  shutdown: stop,
  stop_app: stop,
  start_app: 'start the broker by `warren start`',
  reset: emptied,
  force_reset: emptied,
  force_boot: 'a cluster serves when a majority of its nodes runs',
  join_cluster:
    'start the new node with the settings of the cluster, and run `warren cluster join NODE` on a member',
  shrink: placed,
  delete_replica: placed,
  delete_member: placed,
  transfer_leadership: 'queues are led in groups, whose leaders `warren cluster rebalance` moves',
  metadata_store_status: status,
  coordinator_status: status,
  sole_connection_status: status,
  sole_connection_force_delete:
    'a container id is free as soon as its connection is gone, and `warren close_connection NAME` ends that',
  add_super_stream: 'send PUT /api/stream/super-streams/VHOST/NAME to the HTTP API',
  delete_super_stream: 'send DELETE /api/stream/super-streams/VHOST/NAME to the HTTP API',
  log_tail: 'read the file or the output that `warren log_location` names',
  eval: 'it runs Erlang, and there is none here',
  environment: '`warren config show` prints every setting in effect',
}

export const absentVerbs: readonly Verb[] = Object.entries(instead).map(([name, text]) => ({
  name,
  about: text,
  arguments: [{ name: 'argument', optional: true, many: true }],
  run: () => {
    throw new CliError(`${name} is not possible with Warren: ${text}`, exitCodes.unavailable)
  },
}))
