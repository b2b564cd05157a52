// Checks what the configuration needs from the machine before any thread is started, so that the user
// gets one clear message instead of a crash.

import { accessSync, constants } from 'node:fs'
import type { Config } from '../../../shared/config/schema.ts'
import { usedTlsGroups } from '../../../shared/config/services.ts'
import { staticShovelProblems } from '../../../shared/links/static-shovels.ts'

/** The requirements that are not met, one sentence for each. */
export function unmetRequirements(config: Config): string[] {
  const problems = staticShovelProblems(config)
  for (const group of usedTlsGroups(config)) {
    for (const key of [`${group}.certfile`, `${group}.keyfile`, `${group}.cacertfile`] as const) {
      const reason = unreadable(config[key])
      if (reason !== undefined) problems.push(`${key}: ${config[key]}: ${reason}`)
    }
  }
  return problems
}

function unreadable(path: string): string | undefined {
  if (path === '') return undefined
  try {
    accessSync(path, constants.R_OK)
    return undefined
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    return code === 'ENOENT' ? 'no such file' : code === 'EACCES' ? 'not readable' : String(code)
  }
}
