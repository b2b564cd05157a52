// The shovels of the configuration, in the form that dynamic ones have.

import type { Config } from '../config/schema.ts'
import type { JsonObject } from '../message/json-table.ts'
import { isJsonObject } from '../message/json-table.ts'
import { checkLinkParameter } from './parameters.ts'
import { shovelDefaultVhost } from './shovel.ts'

type StaticShovel = Config['shovel.static'][number]

/** Undefined if its field `definition` is no JSON object. */
export function staticShovelValue(shovel: StaticShovel): JsonObject | undefined {
  const fields = Object.entries({
    'src-uri': shovel.src_uri.match(/\S+/g),
    'src-queue': shovel.src_queue,
    'dest-uri': shovel.dest_uri.match(/\S+/g),
    'dest-queue': shovel.dest_queue,
  }).filter(([, value]) => value)
  try {
    const others: unknown = JSON.parse(shovel.definition || '{}')
    return isJsonObject(others) ? { ...others, ...Object.fromEntries(fields) } : undefined
  } catch {
    return undefined
  }
}

/** One line for each static shovel that cannot run. */
export function staticShovelProblems(config: Config): string[] {
  return config['shovel.static'].flatMap((shovel) => {
    const value = staticShovelValue(shovel)
    const problem =
      value === undefined
        ? 'definition must be a JSON object'
        : checkLinkParameter('shovel', value, shovelDefaultVhost).problem
    return problem === undefined ? [] : [`shovel.static.${shovel.id}: ${problem}`]
  })
}
