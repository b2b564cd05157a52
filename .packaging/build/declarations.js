// Writes the type declarations of a module that users import, and of the modules whose types it names.

import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isolatedDeclarationSync } from 'rolldown/experimental'
import { dist, root, writeFile } from './build-cache.js'

export function writeDeclarations(name) {
  const modules = new Set([name])
  for (const each of modules) {
    const source = join(root, `${each}.ts`)
    const { code, errors } = isolatedDeclarationSync(source, readFileSync(source, 'utf8'))
    if (errors.length > 0) throw new Error(`${source}: ${errors[0].message}`)
    const text = code.replaceAll(/from "(\.[^"]+)\.ts"/g, (_, path) => {
      modules.add(join(dirname(each), path))
      return `from "${path}.js"`
    })
    writeFile(join(dist, `${each}.d.ts`), text)
  }
}
