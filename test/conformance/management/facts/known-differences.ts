// Where Warren's HTTP API answers otherwise than RabbitMQ 4.0.5, with a reason each.

import type { Difference } from './answer-facts.ts'

/** The headings of the page for users, in its order. */
export const differenceGroups = {
  later: 'Where Warren follows RabbitMQ 4.3',
  fields: 'Fields that are missing or have other values',
  requests: 'Requests that do something else',
  refusals: 'Refusals and their status codes',
  missing: 'What is not there',
} as const

export interface KnownDifference {
  readonly group: keyof typeof differenceGroups
  /** What it is about, in a few words. */
  readonly subject: string
  readonly rabbitmq: string
  readonly warren: string
  readonly reason: string
  /** The requests that show it, as the table has them; undefined: any. */
  readonly requests?: RegExp
  /** What differs there: `status`, `header NAME` or the path of a field; undefined: anything. */
  readonly where?: RegExp
  /** Further conditions. */
  readonly when?: (difference: Difference) => boolean
}

/** Measurements of Erlang's virtual machine, of RabbitMQ's own database and of its files. */
const erlangFields = [
  'channel_(?:closed|created)\\w*',
  'churn_rates',
  'config_files',
  'connection_(?:closed|created)\\w*',
  'context_switches\\w*',
  'cowboy_opts',
  'disk_free_details',
  'erlang_\\w+',
  'fd_used_details',
  'garbage_collection',
  'gc_\\w+',
  'io_\\w+',
  'log_files',
  'mem_calculation_strategy',
  'mem_used_details',
  'metrics_gc_queue_length',
  'mnesia_\\w+',
  'msg_store_\\w+',
  'net_ticktime',
  'pending_raft_commands',
  'proc_\\w+',
  'queue_(?:closed|created|declared|deleted)\\w*',
  'queue_index_\\w+',
  'ra_open_file_metrics',
  'reductions\\w*',
  'run_queue',
  'sample_retention_policies',
  'sockets_\\w+',
  'statistics_db_event_queue',
  'storage_version',
  'open_files',
]

/** What RabbitMQ's queues tell of where their messages are kept. */
const queueFields = [
  'consumer_capacity',
  'consumer_utilisation',
  'deliveries',
  'delivery_limit',
  'idle_since',
  'incoming',
  'outgoing',
  'publishes',
  'memory',
  'message_bytes\\w*',
  'messages_(?:dlx|paged_out|persistent|ram|ready_\\w+|unacknowledged_ram)',
  'publishers',
  'readers',
  'segments',
]

const lastField = (names: readonly string[]): RegExp =>
  new RegExp(`(?:^|\\.)(?:${names.join('|')})$`)

export const knownDifferences: readonly KnownDifference[] = [
  {
    group: 'refusals',
    subject: 'Requests that RabbitMQ cannot read',
    rabbitmq: '500 without a word',
    warren: '400 with a reason, or an answer',
    reason: 'RabbitMQ has faults there',
    when: ({ expected, where }) => where === 'status' && expected === 500,
  },
  {
    group: 'refusals',
    subject: 'A backslash in JSON before a character that needs none, as in `"^amq\\."`',
    rabbitmq: '400',
    warren: 'taken as a backslash',
    reason: 'many guides write patterns so',
    requests: /[^\\]\\\./,
  },
  {
    group: 'refusals',
    subject: "A policy for names beyond a policymaker's permissions",
    rabbitmq: 'is set',
    warren: '400, unless `management.check_policy_permissions = false`',
    reason: 'it could drop or divert the messages of any queue',
    requests: /as policymaker (PUT|DELETE) \/policies\/shop\/p/,
    where: /^status$/,
  },
  {
    group: 'refusals',
    subject: 'Texts of refusals',
    rabbitmq: 'terms of Erlang, and lists of them',
    warren: 'sentences that name the wrong field, or the missing permission',
    reason: 'they are for people; `error` and the status are the same',
    where: /^reason(?:\.\d+)?$/,
  },
  {
    group: 'fields',
    subject:
      'Fields about the Erlang machine: `reductions`, `garbage_collection`, `run_queue`, ...',
    rabbitmq: 'numbers',
    warren: 'not there',
    reason: 'there is no such machine, and invented numbers would mislead',
    where: lastField(erlangFields),
    when: ({ actual }) => actual === undefined || typeof actual === 'object',
  },
  {
    group: 'fields',
    subject:
      '`applications`, `auth_mechanisms`, `contexts`, `enabled_plugins` and `exchange_types`',
    rabbitmq: 'its parts, with descriptions',
    warren: 'what the node offers, plugins by the names that RabbitMQ has for them',
    reason: 'the two consist of other parts',
    where:
      /(?:^|\.)(?:applications|auth_mechanisms|contexts|enabled_plugins|exchange_types)(?:\.|$)/,
  },
  {
    group: 'fields',
    subject:
      'Fields about how a queue keeps its messages: `memory`, `messages_ram`, `segments`, ...',
    rabbitmq: 'numbers',
    warren: 'not there',
    reason: 'queues of Warren are not processes with memory of their own',
    where: lastField(queueFields),
    when: ({ actual }) => actual === undefined,
  },
  {
    group: 'fields',
    subject: 'Counters in `message_stats`',
    rabbitmq: 'those of a kind appear together, at 0 too',
    warren: 'each appears with its first message',
    reason: 'clients have to take a missing counter as 0 in RabbitMQ, too',
    where: /(?:^|\.)message_stats(?:\.\w+)?$/,
  },
  {
    group: 'fields',
    subject: '`user_who_performed_action` of exchanges',
    rabbitmq: 'a name',
    warren: 'not there',
    reason: 'who has declared something is not kept',
    where: /(?:^|\.)user_who_performed_action$/,
  },
  {
    group: 'requests',
    subject: 'Columns with a dot, as in `columns=arguments.x-max-length`',
    rabbitmq: 'the whole field in front of the dot',
    warren: 'what was asked for',
    reason: 'as RabbitMQ documents it',
    requests: /columns=[^& ]*\./,
  },
  {
    group: 'requests',
    subject: 'Columns of lists of vhosts, and columns that are not there',
    rabbitmq: 'ignored; `[]` in place of an object',
    warren: 'as everywhere else',
    reason: 'the type of an object should not depend on what is in it',
    requests: /GET \/vhosts\?columns|columns=(?:colour)?$/,
  },
  {
    group: 'requests',
    subject: 'The queue `aliveness-test`',
    rabbitmq: 'declared by `GET /api/aliveness-test`, and stays',
    warren: 'not needed',
    reason: 'the check looks at the broker itself',
    requests:
      /GET \/(?:queues|bindings)\?|GET \/queues\/detailed|GET \/(?:overview|definitions|all-configuration)/,
    where: /^(?:body|items.*|\w+_count|object_totals\.\w+|queues.*)$/,
  },
  {
    group: 'later',
    subject: '`POST /api/login`',
    rabbitmq: 'a cookie with the password',
    warren: 'a token that ends by itself',
    reason: 'as RabbitMQ 4.3 does',
    requests: /POST \/login|GET \/login/,
  },
  {
    group: 'later',
    subject: 'Health checks, protection of vhosts and other endpoints of RabbitMQ 4.1 to 4.3',
    rabbitmq: '404 or 405',
    warren: 'there',
    reason: 'Warren follows 4.3',
    requests:
      /\/health\/checks\/|deletion\/protection|protected_from_deletion|\/sessions|DELETE \/vhosts\/shop$/,
  },
  {
    group: 'later',
    subject:
      'Fields of RabbitMQ 4.1 to 4.3: `protected_from_deletion`, `state` of deprecated features, ...',
    rabbitmq: 'not there',
    warren: 'there',
    reason: 'Warren follows 4.3',
    when: ({ expected, where }) => expected === undefined && !where.startsWith('header'),
  },
  {
    group: 'refusals',
    subject: 'Answers to a method that a path does not have, and to bad paths',
    rabbitmq: 'no body',
    warren: 'a body with `error` and `reason`',
    reason: 'every refusal has one',
    where: /^body$/,
    when: ({ expected }) => expected === '',
  },
  {
    group: 'refusals',
    subject: 'Header `access-control-allow-methods`',
    rabbitmq: 'only for known origins',
    warren: 'always, after OPTIONS',
    reason: 'it tells nothing that `allow` does not',
    where: /^header access-control-allow-methods$/,
  },
  {
    group: 'refusals',
    subject: 'A header `authorization` that makes no sense',
    rabbitmq: '400',
    warren: '401, as without one',
    reason: 'a browser then asks for the password',
    requests: /authorization=/,
  },
  {
    group: 'refusals',
    subject: 'Values that RabbitMQ takes and cannot use: unknown queue types and password hashes',
    rabbitmq: '204, and errors later',
    warren: '400',
    reason: 'a mistake is told to whoever makes it',
    requests: /"(?:imaginary|rot13)"/,
    where: /^status$/,
  },
  {
    group: 'fields',
    subject: 'The description of the vhost `/`',
    rabbitmq: '`Default virtual host`',
    warren: 'empty',
    reason: 'nobody has described it',
    requests: /GET \/(?:vhosts|definitions|all-configuration)/,
    where: /description$/,
  },
  {
    group: 'fields',
    subject: 'Global parameters of a new broker',
    rabbitmq: '`cluster_tags` and `internal_cluster_id`',
    warren: 'none',
    reason: 'one node is no cluster',
    requests: /GET \/(?:global-parameters|definitions|all-configuration)/,
    where: /^(?:body|global_parameters)$/,
  },
  {
    group: 'fields',
    subject: 'Order of vhosts and permissions in definitions, and of bindings between the same two',
    rabbitmq: 'none in particular',
    warren: 'by name',
    reason: 'files can be compared',
    requests: /GET \/(?:definitions|all-configuration|bindings\/shop\?)/,
    where: /^(?:permissions|vhosts)\.|properties_key$/,
  },
  {
    group: 'fields',
    subject: 'Status of a quorum queue',
    rabbitmq: 'positions in the log of Raft',
    warren: 'the member and that it leads',
    reason: 'one node needs no Raft',
    requests: /\/status$/,
  },
  {
    group: 'later',
    subject: '`durable` of a queue, if a PUT does not name it',
    rabbitmq: 'false',
    warren: 'true',
    reason: 'RabbitMQ 4.3 refuses queues that are neither durable nor exclusive',
    requests: /\/queues\/shop\/plain\?/,
    where: /^durable$/,
  },
  {
    group: 'requests',
    subject: '`node` in the PUT of a queue',
    rabbitmq: '400 for one that is not there',
    warren: 'ignored',
    reason: 'there is one node',
    requests: /elsewhere|GET \/queues\/shop\?columns=name&sort=name$/,
  },
  {
    group: 'requests',
    subject: 'Bindings of a queue that is not there',
    rabbitmq: 'that to the default exchange',
    warren: 'none',
    reason: 'RabbitMQ makes it up from the name',
    requests: /\/queues\/shop\/missing\/bindings/,
  },
  {
    group: 'later',
    subject: 'Headers of a message that came back to a quorum queue',
    rabbitmq: '`x-delivery-count`',
    warren: '`x-acquired-count`, and `x-delivery-count` for failed deliveries only',
    reason: 'as RabbitMQ 4.3 does',
    where: /x-(?:delivery|acquired)-count$/,
  },
  {
    group: 'refusals',
    subject: 'Paths outside the API, and those with `..`',
    rabbitmq: 'a page; the path without the dots',
    warren: '404',
    reason: 'no client needs them',
    requests: /GET \/$|\.\.\//,
  },
  {
    group: 'requests',
    subject: 'The header `accept`',
    rabbitmq: '406 for anything but JSON',
    warren: 'ignored',
    reason: 'the answer is JSON in any case',
    requests: /accept=text/,
  },
  {
    group: 'fields',
    subject: 'Fields about TLS of one connection without TLS',
    rabbitmq: 'null in the list, `""` alone',
    warren: 'null',
    reason: 'one type is enough',
    requests: /GET \/connections\/\{connection\}$/,
    where: /^(?:ssl|peer_cert)_/,
  },
  {
    group: 'fields',
    subject: 'Histories of a queue or an exchange: `lengths_age`, `msg_rates_age` and their like',
    rabbitmq: 'begin when it is declared',
    warren: 'begin with the first request for them',
    reason: 'nobody reads most of them, and they take memory',
    where: /_details\.(?:avg|avg_rate|samples)$/,
  },
  {
    group: 'fields',
    subject: '`socket_opts` of listeners',
    rabbitmq: "Erlang's options",
    warren: 'not there',
    reason: 'they have no meaning elsewhere',
    where: /^listeners$/,
  },
  {
    group: 'fields',
    subject: '`/api/nodes/NAME/memory`',
    rabbitmq: "the parts of Erlang's memory",
    warren: '`binary` (messages), `mgmt_db` (what the HTTP API keeps) and `other_system`',
    reason: 'the other parts have no counterpart',
    requests: /\/memory/,
    where: /^memory\./,
    when: ({ actual }) => actual === undefined,
  },
  {
    group: 'missing',
    subject: 'extensions of the management page',
    rabbitmq: 'there',
    warren: 'an empty list',
    reason: 'they are scripts of plugins',
    requests: /GET \/extensions/,
  },
  {
    group: 'later',
    subject: 'Limits of all users, for who is no administrator',
    rabbitmq: 'shown',
    warren: '401',
    reason: 'as RabbitMQ 4.3 does',
    requests: /GET \/user-limits$/,
  },
  {
    group: 'refusals',
    subject: 'Consumers of a vhost that the user may not enter',
    rabbitmq: 'an empty list',
    warren: '404',
    reason: 'as for everything else that is not shown',
    requests: /GET \/consumers\/private/,
  },
]
