// Loads the text of a configuration file, in a folder that is removed after the tests of a file.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll } from 'vitest'
import type { ConfigSources, LoadedConfig } from '../../../../core/node/config/load.ts'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { ConfigError } from '../../../../core/node/config/resolution.ts'

interface Loader {
  readonly folder: string
  readonly load: (text: string | undefined, rest?: Partial<ConfigSources>) => LoadedConfig
  readonly problemsOf: (text: string | undefined, rest?: Partial<ConfigSources>) => string[]
}

export function useLoader(): Loader {
  const folder = mkdtempSync(join(tmpdir(), 'warren-config-'))
  afterAll(() => {
    rmSync(folder, { recursive: true })
  })

  function load(text: string | undefined, rest: Partial<ConfigSources> = {}): LoadedConfig {
    const file = text === undefined ? undefined : join(folder, 'warren.conf')
    if (file !== undefined) writeFileSync(file, text ?? '')
    return loadConfig({ file, env: {}, set: [], ...rest })
  }

  function problemsOf(text: string | undefined, rest: Partial<ConfigSources> = {}): string[] {
    try {
      load(text, rest)
    } catch (error) {
      if (error instanceof ConfigError)
        return error.problems.map((problem) => problem.replace(`${folder}/`, ''))
      throw error
    }
    return []
  }

  return { folder, load, problemsOf }
}
