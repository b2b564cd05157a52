// Checks what the configuration needs from the machine before any thread is started, so that the user
// gets one clear message instead of a crash.

import { accessSync, constants } from 'node:fs'
import type { Config } from '../../shared/config/schema.ts'
import { protocolNames, usedTlsGroups } from '../../shared/config/services.ts'
import { staticShovelProblems } from '../../shared/links/static-shovels.ts'

/** The requirements that are not met, one sentence for each. */
export function unmetRequirements(config: Config, nodeVersion: string): string[] {
  const problems = staticShovelProblems(config)
  for (const service of protocolNames) {
    const key = `gateways.${service}.workers` as const
    if (config[key] > 1 && !hasReusePort(nodeVersion))
      problems.push(`${key} above 1 needs Node.js 22.12 or newer, this is ${nodeVersion}`)
  }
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

function hasReusePort(nodeVersion: string): boolean {
  const [major = 0, minor = 0] = nodeVersion.split('.').map(Number)
  return major > 22 || (major === 22 && minor >= 12)
}
