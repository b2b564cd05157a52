// Lists, purges and deletes queues.

import type { Item } from '../client/api.ts'
import { path, RefusedError } from '../client/api.ts'
import { CliError, exitCodes } from '../errors.ts'
import type { Argument, Call, Verb } from '../verb.ts'
import { listVerb, sameNames } from './listing.ts'
import { deleteAndWarn } from './routing.ts'

export const queueArgument: Argument = { name: 'queue', choices: 'queues' }

export const queueVerbs: readonly Verb[] = [
  listVerb({
    name: 'list_queues',
    about: 'list queues with the messages that they hold, or what else you name',
    options: {
      online: { about: 'only those that can be used' },
      offline: { about: 'only those that cannot be used' },
      local: { about: 'only those that this node leads' },
    },
    examples: [
      'list_queues name messages consumers',
      'list_queues -p shop --json name messages_ready messages_unacknowledged',
      'list_queues --watch',
    ],
    banner: ({ vhost, timeoutMs }) =>
      `Timeout: ${(timeoutMs / 1000).toFixed(1)} seconds ...\nListing queues for vhost ${vhost} ...`,
    path: ({ vhost }) => path`/queues/${vhost}`,
    keep: (item, call) => {
      const down = isDown(item)
      return call.has('online') === call.has('offline') || down === call.has('offline')
    },
    keepReads: ['state'],
    usual: ['name', 'messages'],
    columns: {
      ...sameNames(
        'name',
        'vhost',
        'durable',
        'auto_delete',
        'arguments',
        'policy',
        'operator_policy',
        'effective_policy_definition',
      ),
      pid: 'node',
      owner_pid: 'owner_pid_details.name',
      ...sameNames(
        'exclusive',
        'exclusive_consumer_tag',
        'messages_ready',
        'messages_unacknowledged',
        'messages',
        'messages_ready_ram',
        'messages_unacknowledged_ram',
        'messages_ram',
        'messages_persistent',
        'message_bytes',
        'message_bytes_ready',
        'message_bytes_unacknowledged',
        'message_bytes_ram',
        'message_bytes_persistent',
        'head_message_timestamp',
        'disk_reads',
        'disk_writes',
        'consumers',
        'consumer_utilisation',
        'consumer_capacity',
        'memory',
        'state',
        'type',
        'leader',
        'members',
        'online',
      ),
    },
  }),
  {
    name: 'delete_queue',
    about: 'delete a queue with its messages',
    arguments: [queueArgument],
    options: {
      'if-empty': { short: 'e', about: 'only if it holds no messages' },
      'if-unused': { short: 'u', about: 'only if nobody consumes from it' },
      force: { about: '', ignored: true },
    },
    banner: ({ vhost }, queue) => `Deleting queue '${queue}' on vhost '${vhost}' ...`,
    run: async (call, queue = '') => {
      const { messages_ready: ready = 0 } = await queueOf(call, queue, exitCodes.usage)
      const conditions = ['if-empty', 'if-unused'].filter((condition) => call.has(condition))
      const query = conditions.map((condition) => `${condition}=true`).join('&')
      const at = path`/queues/${call.vhost}/${queue}` + (query && `?${query}`)
      await deleteAndWarn(call, 'queue', queue, () => call.api.delete(at))
      return `Queue was successfully deleted with ${ready} ready messages`
    },
  },
  {
    name: 'purge_queue',
    about: 'throw away the messages that wait in a queue',
    arguments: [queueArgument],
    banner: ({ vhost }, queue) => `Purging queue '${queue}' in vhost '${vhost}' ...`,
    run: async (call, queue = '') => {
      await queueOf(call, queue, exitCodes.data)
      await call.api.delete(path`/queues/${call.vhost}/${queue}/contents`)
      return undefined
    },
  },
]

function isDown({ state }: Item): boolean {
  return state === 'down' || state === 'stopped' || state === 'minority' || state === 'crashed'
}

/** `missing` is the exit code if there is no such queue. */
export async function queueOf({ api, vhost }: Call, queue: string, missing: number): Promise<Item> {
  try {
    return await api.item(path`/queues/${vhost}/${queue}`)
  } catch (error) {
    if (!(error instanceof RefusedError && error.status === 404)) throw error
    const text = `there is no queue '${queue}' in the virtual host '${vhost}'`
    throw new CliError(text, missing)
  }
}
