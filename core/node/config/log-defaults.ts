// The settings of the log that follow from others, as they do in RabbitMQ, and the mistakes in their texts.

import { hostname } from 'node:os'
import { join } from 'node:path'
import {
  formattedOutputs,
  logOutputs,
  rotationSettings,
} from '../../../shared/config/log-settings.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { logCategories } from '../../../shared/log.ts'
import { nodeNameOn } from '../../../shared/node-name.ts'
import { parseRotationDate } from './rotation-date.ts'

type Rotation = keyof typeof rotationSettings

/** The defaults, as text. `isSet` tells what the user has given. */
export function logDefaults(
  config: Config,
  isSet: (key: string) => boolean,
): Record<string, string> {
  const hasLevel = (output: (typeof logOutputs)[number]): boolean =>
    isSet(`log.${output}.level`) && config[`log.${output}.level`] !== 'none'
  const hasOtherOutput =
    (isSet('log.console') ? config['log.console'] : hasLevel('console')) ||
    config['log.journald'] ||
    config['log.exchange']
  const hasFile = hasLevel('file') || (isSet('log.dir') && !hasOtherOutput)
  const defaults: Record<string, string> = {
    // Each line would be there twice.
    'log.console': String(!/^\/dev\/std(out|err)$/.test(config['log.file'])),
    'log.dir': join(config.data_dir, 'log'),
    'log.file': hasFile ? `${nodeNameOn(hostname())}.log` : 'false',
    'log.exchange': String(hasLevel('exchange') || config['log.file'].startsWith('exchange:')),
    'log.journald': String(hasLevel('journald') || config['log.file'].startsWith('journald:')),
    'log.console.stdio': config['log.file'] === '-stderr' ? 'stderr' : 'stdout',
  }
  for (const output of logOutputs) defaults[`log.${output}.level`] = config['log.default.level']
  for (const key of Object.keys(rotationSettings) as Rotation[])
    for (const category of logCategories)
      defaults[`log.${category}.${key}`] = String(config[`log.file.${key}`])
  return defaults
}

export function findLogProblems(
  config: Config,
  complain: (key: string, text: string) => void,
): void {
  const expect = (key: string, isValid: boolean, form: string): void => {
    if (!isValid) complain(key, `bad value for ${key}: expected ${form}`)
  }
  const inherited = config['log.file.rotation.date']
  for (const name of ['file', ...logCategories] as const) {
    const key = `log.${name}.rotation.date` as const
    if (config[key] === '' || (name !== 'file' && config[key] === inherited)) continue
    expect(key, parseRotationDate(config[key]) !== undefined, '$H30, $D0, $W5D16, $M1D0 or $MLD0')
  }
  for (const output of formattedOutputs) {
    const key = `log.${output}.formatter.json.verbosity_map` as const
    expect(key, /^(\s*(\w+|\*):-?\d+)*\s*$/.test(config[key]), 'pairs like debug:2 info:1 *:0')
  }
  if (config['log.file'].startsWith('syslog:'))
    complain('log.file', 'Warren does not send its log to syslog: use a file or log.journald')
}
