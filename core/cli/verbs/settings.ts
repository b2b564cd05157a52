// Verbs that change the settings of a running node.

import { logLevels } from '../../../shared/config/log-settings.ts'
import type { Reload, SettableKey } from '../../../shared/node-control.ts'
import { path } from '../client/api.ts'
import { usageError } from '../errors.ts'
import type { Call, Verb } from '../verb.ts'
import { askedNode, ownNode, sections } from './overview.ts'

const notes = 'It holds for the node that is asked, until that is started again.'

export const settingVerbs: readonly Verb[] = [
  {
    name: 'set_log_level',
    about: 'change the level of the log',
    arguments: [{ name: 'level', choices: logLevels }],
    notes,
    banner: (_, level) => `Setting log level to "${level}" ...`,
    run: (call, level = '') => set(call, 'log.level', level),
  },
  {
    name: 'set_vm_memory_high_watermark',
    about: 'change how much memory the node may use before publishers are blocked',
    arguments: [
      { name: 'fraction', about: 'of the memory, or the word absolute' },
      { name: 'bytes', about: 'after absolute', optional: true },
    ],
    examples: ['set_vm_memory_high_watermark 0.7', 'set_vm_memory_high_watermark absolute 4GiB'],
    notes,
    check: (...given) => checkForm('absolute', given),
    banner: ({ node }, fraction, bytes) =>
      `Setting memory threshold on ${node} to ${bytes === undefined ? fraction : `${bytes} bytes`} ...`,
    run: (call, fraction = '', bytes) =>
      bytes === undefined
        ? set(call, 'vm_memory_high_watermark.relative', fraction)
        : set(call, 'vm_memory_high_watermark.absolute', bytes),
  },
  {
    name: 'set_disk_free_limit',
    about: 'change how much of the disk has to stay free before publishers are blocked',
    arguments: [
      { name: 'bytes', about: 'or the word mem_relative' },
      { name: 'fraction', about: 'of the memory, after mem_relative', optional: true },
    ],
    examples: ['set_disk_free_limit 2GB', 'set_disk_free_limit mem_relative 1.5'],
    notes,
    check: (...given) => checkForm('mem_relative', given),
    banner: ({ node }, bytes, fraction) =>
      `Setting disk free limit on ${node} to ${fraction === undefined ? `${bytes} bytes` : `${fraction} times the total RAM`} ...`,
    run: (call, bytes = '', fraction) =>
      fraction === undefined
        ? set(call, 'disk_free_limit.absolute', bytes)
        : set(call, 'disk_free_limit.relative', fraction),
  },
  {
    name: 'reload_config',
    about: 'read the configuration again, and show what is applied and what needs a restart',
    notes: 'A configuration with a mistake changes nothing.',
    banner: ({ node }) => `Reloading the configuration of node ${node} ...`,
    run: async (call) => {
      const value = (await call.api.post(path`/nodes/${await askedNode(call)}/reload`)) as Reload
      const parts: [string, readonly string[]][] = [
        ['Applied', value.applied],
        ['Needs a restart', value.needs_restart],
        ['Kept as it was set at run time', value.kept],
        ['Warnings', value.warnings],
      ]
      const text = sections(parts.filter(([, lines]) => lines.length > 0))
      return { text: text || 'Nothing has changed', value }
    },
  },
  {
    name: 'rotate_logs',
    about: 'open the log files and the audit log again, after they were renamed',
    banner: ({ node }) => `Reopening the logs of node ${node} ...`,
    run: async (call) =>
      void (await call.api.post(path`/nodes/${await askedNode(call)}/reopen-logs`)),
  },
  {
    name: 'log_location',
    about: 'show where the log goes',
    options: { all: { short: 'a', about: 'also the other files and outputs' } },
    banner: ({ node }) => `Log file location(s) on node ${node} ...`,
    run: async (call) => {
      const all = ((await ownNode(call.api)).node['log_files'] ?? []) as readonly string[]
      const files = all.toSorted((a, b) => Number(a.startsWith('<')) - Number(b.startsWith('<')))
      const paths = call.has('all') ? files : files.slice(0, 1)
      return { text: paths.join('\n'), value: { paths } }
    },
  },
]

async function set(call: Call, key: SettableKey, value: string): Promise<undefined> {
  await call.api.put(path`/nodes/${await askedNode(call)}/settings/${key}`, { value })
}

/** A second argument belongs behind `word`, and only there. */
function checkForm(word: string, [first, second]: readonly string[]): void {
  if ((first === word) !== (second !== undefined))
    throw usageError(`give either one value, or ${word} and a value`)
}
