// Settings of the log: where its lines go, which ones, and in what form. What follows from other settings is in
// core/node/config/log-defaults.ts.

import { logCategories } from '../log.ts'

/** The levels of syslog, from the least severe one. Warren has lines of four of them. */
export const logLevels = [
  'debug',
  'info',
  'notice',
  'warning',
  'error',
  'critical',
  'alert',
  'emergency',
  'none',
] as const

export type LevelSetting = (typeof logLevels)[number]

export const logOutputs = ['console', 'file', 'journald', 'exchange'] as const
export const formattedOutputs = ['console', 'file', 'exchange'] as const

const ownSettings = {
  'log.default.level': {
    type: 'enum',
    values: logLevels as typeof logLevels,
    default: 'info',
    aliases: ['log.level'],
    doc: 'Lines that are less severe than this are not written.',
  },
  'log.console': {
    type: 'boolean',
    default: true,
    doc: 'Write the log to standard output.',
  },
  'log.console.stdio': {
    type: 'enum',
    values: ['stdout', 'stderr'],
    default: 'stdout',
    doc: 'Where `log.console` writes.',
  },
  'log.dir': {
    type: 'string',
    default: '',
    derived: '`log` in `data_dir`',
    env: 'RABBITMQ_LOG_BASE',
    doc: 'Folder of log files whose names are relative.',
  },
  'log.file': {
    type: 'string',
    default: 'false',
    derived: '`false`, or [the name of the node](../operate/logging.md#files)',
    env: 'RABBITMQ_LOGS',
    doc: 'File that the log is appended to.',
  },
  'log.journald': {
    type: 'boolean',
    default: false,
    doc: "Give systemd's journal the priority of each line. It gets them from standard output.",
  },
  'log.exchange': {
    type: 'boolean',
    default: false,
    doc: 'Publish the log to the exchange `amq.rabbitmq.log` in `default_vhost`.',
  },
} as const

const outputSettings = {
  level: {
    type: 'enum',
    values: logLevels as typeof logLevels,
    default: 'info',
    derived: 'that of `log.default.level`',
    doc: 'The level for one output.',
  },
} as const

const categorySettings = {
  level: {
    type: 'enum',
    values: ['', ...logLevels] as readonly ('' | LevelSetting)[],
    default: '',
    doc: 'The level for one category of lines. It takes the place of the levels of the outputs.',
  },
  file: {
    type: 'string',
    default: '',
    doc: 'File that gets the lines of one category, in place of the other outputs.',
  },
} as const

export const rotationSettings = {
  'rotation.date': {
    type: 'string',
    default: '',
    doc: 'When a log file is rotated, in local time: `$H30` each hour at minute 30, `$D0` each day at 0:00, `$W5D16` on Fridays at 16:00, `$M1D0` on the first of each month.',
  },
  'rotation.size': {
    type: 'bytes',
    default: 0,
    min: 0,
    max: 9007199254740991,
    doc: 'A log file is rotated when it has so many bytes. 0: never.',
  },
  'rotation.count': {
    type: 'integer',
    default: 0,
    min: 0,
    max: 100000,
    doc: 'How many rotated files are kept. With 0, a rotation deletes the lines.',
  },
  'rotation.compress': {
    type: 'boolean',
    default: false,
    doc: 'Compress rotated files with gzip.',
  },
} as const

const formatterSettings = {
  formatter: {
    type: 'enum',
    values: ['plaintext', 'json'],
    default: 'plaintext',
    doc: 'Form of the log lines.',
  },
  'formatter.time_format': {
    type: 'enum',
    values: ['', 'rfc3339_space', 'rfc3339_T', 'epoch_usecs', 'epoch_secs', 'lager_default'],
    default: '',
    doc: 'Form of the time in log lines. Without it, that is UTC with milliseconds.',
  },
  'formatter.level_format': {
    type: 'enum',
    values: ['', 'lc', 'uc', 'lc3', 'uc3', 'lc4', 'uc4'],
    default: '',
    doc: 'Levels in lower or upper case, in full or with 3 or 4 letters. Without it, they are `debug`, `info`, `warn` and `error`.',
  },
  'formatter.plaintext.format': {
    type: 'string',
    default: '$time [$level] $msg',
    doc: 'A line of plain text. `$pid` is the id of the process, and any other name is that of a field.',
  },
  'formatter.json.field_map': {
    type: 'string',
    default: '',
    doc: 'Orders, renames and drops the fields of a JSON line: `time:ts level msg code:-`. `*:-` drops all others.',
  },
  'formatter.json.verbosity_map': {
    type: 'string',
    default: '',
    doc: 'Adds the field `verbosity` to JSON lines, with a number for each level: `debug:2 info:1 *:0`.',
  },
} as const

/** The rows of `Table`, once for each of the names, as `log.NAME.KEY`. */
type ForEach<Names extends readonly string[], Table> = {
  readonly [Key in keyof Table & string as `log.${Names[number]}.${Key}`]: Table[Key]
}

function forEach<const Names extends readonly string[], Table extends Record<string, object>>(
  names: Names,
  table: Table,
  more: (name: string, key: string) => object = () => ({}),
): ForEach<Names, Table> {
  const rows = names.flatMap((name) =>
    Object.entries(table).map(([key, row]) => [
      `log.${name}.${key}`,
      { ...row, ...more(name, key) },
    ]),
  )
  return Object.fromEntries(rows)
}

export const logSettings: typeof ownSettings &
  ForEach<typeof logOutputs, typeof outputSettings> &
  ForEach<typeof formattedOutputs, typeof formatterSettings> &
  ForEach<typeof logCategories, typeof categorySettings & typeof rotationSettings> &
  ForEach<['file'], typeof rotationSettings> = {
  ...ownSettings,
  ...forEach(logOutputs, outputSettings),
  ...forEach(['file'], rotationSettings, (_, key) => ({ aliases: [`log.default.${key}`] })),
  ...forEach(formattedOutputs, formatterSettings, (name, key) =>
    name === 'console' && key === 'formatter' ? { aliases: ['log.formatter'] } : {},
  ),
  ...forEach(logCategories, categorySettings),
  ...forEach(logCategories, rotationSettings, (_, key) => ({
    derived: `that of \`log.file.${key}\``,
    doc: 'The same for the file of one category.',
  })),
}
