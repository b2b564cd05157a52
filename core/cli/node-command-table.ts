// The arguments, options and help of the commands that run or check a broker. node-commands.ts runs them.

import type { Command, Option, Options } from './verb.ts'

/** Unlike the verbs, these commands exit with 2 for a mistake in the command line or the configuration. */
export const usageExitCode = 2
/** Where tests control a `test-server` that is not ephemeral. */
export const controlPort = 15680

const set: Option = {
  short: 's',
  value: 'key=value',
  many: true,
  about: 'change any setting; can be given more than once',
}

const configOptions: Options = {
  config: { short: 'c', value: 'file', about: 'configuration file in the syntax of rabbitmq.conf' },
  'data-dir': {
    short: 'd',
    value: 'dir',
    about: 'folder for all files of the broker (the setting data_dir)',
  },
  set,
}

export type NodeCommandName =
  | 'start'
  | 'test-server'
  | 'doctor'
  | 'tls self-signed'
  | 'cluster try'
  | 'config check'
  | 'config show'
  | 'config docs'
  | 'backup'
  | 'restore'
  | 'reshard'
  | 'standby status'
  | 'standby promote'
  | 'check-data'

export interface NodeCommand extends Command {
  readonly name: NodeCommandName
}

export const nodeCommands: readonly NodeCommand[] = [
  {
    name: 'start',
    about: 'run the broker',
    options: configOptions,
    examples: ['start --set listeners.tcp.default=5673'],
    notes: `Without options, the broker listens on RabbitMQ's ports for AMQP (5672), MQTT, STOMP, streams and the HTTP
API, and has the user guest with the password guest. warren config show prints all settings.`,
  },
  {
    name: 'test-server',
    about: 'run a broker for tests: in memory, on 127.0.0.1, with a clock and faults to control',
    options: {
      ephemeral: { about: 'use free ports, and stop when the parent process ends' },
      'print-url': { about: 'when ready, print only the AMQP URL' },
      json: { about: 'when ready, print all URLs as one line of JSON' },
      'manual-clock': { about: 'let TTLs and delays wait until the clock is advanced' },
      definitions: {
        value: 'file',
        about: 'import a definitions file at the start and after each reset',
      },
      set: { ...set, value: 'key=value...' },
      log: { about: 'write the log to standard error, as lines of JSON' },
    },
    notes: `Without --ephemeral, it listens on RabbitMQ's usual ports, and tests control it on port ${controlPort}:

  curl -X POST 127.0.0.1:${controlPort}/reset
  curl 127.0.0.1:${controlPort}/clock/advance -d '{"duration": "30s"}'
  curl 127.0.0.1:${controlPort}/faults/refuseConfirms -d '{"times": 1}'
  curl 127.0.0.1:${controlPort}/queues/orders/messages`,
  },
  {
    name: 'doctor',
    about: 'name what is unsafe in this installation',
    options: {
      ...configOptions,
      json: { about: 'print the findings as JSON' },
      ignore: { value: 'code...', many: true, about: 'leave out findings with these codes' },
    },
    notes: `Run it as the broker's user, with the broker's options and environment. It changes nothing.
The exit code is 1 if something is unsafe, and 0 if there is only advice.`,
  },
  {
    name: 'tls self-signed',
    about: 'write certificates for development, and print the settings for them',
    arguments: [
      {
        name: 'hosts',
        about: 'names and addresses of the broker (those of this machine)',
        optional: true,
        many: true,
      },
    ],
    options: {
      dir: { value: 'dir', about: 'folder for the files (warren-tls)' },
      days: { value: 'number', about: 'how long the certificates are valid (365)' },
      client: { value: 'user', about: 'also write a client certificate for this user' },
      force: { about: 'replace files that exist' },
    },
    examples: ['tls self-signed > tls.conf && warren start -c tls.conf'],
  },
  {
    name: 'cluster try',
    about: 'run a cluster on 127.0.0.1, 127.0.0.2 and so on with fresh data, until Ctrl-C',
    options: {
      nodes: { value: 'number', about: 'how many nodes, from 3 to 15 (3)' },
      json: { about: 'print one line of JSON that describes the nodes, when they are ready' },
      set: { ...set, about: 'change a setting of all nodes' },
    },
  },
  {
    name: 'config check',
    about: 'check the configuration, but start no broker',
    options: configOptions,
  },
  {
    name: 'config show',
    about: 'print the value of every setting and where it comes from',
    options: configOptions,
  },
  {
    name: 'config docs',
    about: 'print tables of all settings as markdown',
    options: {
      write: {
        short: 'w',
        value: 'file',
        about: 'write them, or the table of verbs, between the markers of this file',
      },
    },
  },
  {
    name: 'backup',
    about: 'copy all messages and definitions as they are at one moment, while the broker runs',
    arguments: [{ name: 'dir', about: 'a new or empty folder for the backup' }],
    options: {
      ...configOptions,
      since: {
        value: 'dir',
        about: 'an earlier backup: files that have not changed become hard links to its files',
      },
      with: {
        value: 'dir',
        many: true,
        about: 'on a stopped node of a cluster: the data directory of another stopped node',
      },
    },
    examples: ['backup /backups/tuesday --since /backups/monday'],
    notes: `Run it on the broker's machine or on any node of a cluster, with the same --data-dir or --config as the
broker. Each backup is whole by itself, also with --since.`,
  },
  {
    name: 'restore',
    about: 'copy a backup into a data directory, which must be new or empty',
    arguments: [{ name: 'dir', about: 'the folder that warren backup has filled' }],
    options: {
      ...configOptions,
      check: { about: 'only verify the checksums of the backup, and tell its point in time' },
      shards: { value: 'number', about: 'spread the queues over so many shards' },
    },
  },
  {
    name: 'reshard',
    about: 'spread the queues of a stopped single node over another number of shards',
    arguments: [{ name: 'shards', about: 'the new number, which may be higher or lower' }],
    options: configOptions,
    examples: ['reshard 8 --data-dir /var/lib/warren'],
    notes:
      'If it is interrupted, run it again. A cluster goes by a backup and warren restore --shards.',
  },
  {
    name: 'standby status',
    about: 'tell how far a standby at another site is behind its primary',
    options: { ...configOptions, json: { about: 'print one line of JSON' } },
    notes:
      'Run it on a machine of either site, with the same --data-dir or --config as the broker.',
  },
  {
    name: 'standby promote',
    about: 'make the standby on this machine serve in place of its primary',
    options: {
      ...configOptions,
      'stop-primary': { about: 'if the primary still serves, make it refuse publishes for good' },
      json: { about: 'print one line of JSON' },
    },
    notes: 'The standby has to run. Give the same --data-dir or --config as to it.',
  },
  {
    name: 'check-data',
    about: 'look for damage in a data directory while no broker uses it',
    arguments: [{ name: 'dir', about: 'the data directory, in which nothing is changed' }],
    notes: `Exit codes:
  0  everything can be read
  1  something is damaged or missing; each finding is a line that begins with PROBLEM
  2  a mistake in the command line
  3  nothing to check: no data directory, in use by a broker, or of a newer format`,
  },
]
