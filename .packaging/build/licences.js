// The licences of packages whose code is in a file that the build has joined.

import { readdirSync, readFileSync } from 'node:fs'

/** Those of the packages that the modules `ids` belong to. */
export function licences(ids) {
  const folders = new Set(
    ids.flatMap((id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id)?.[0] ?? []),
  )
  return [...folders].sort().map((folder) => {
    const file = readdirSync(folder).find((name) => /^licen[cs]e/i.test(name))
    const text = file === undefined ? '' : readFileSync(`${folder}/${file}`, 'utf8')
    const { name, version, license } = JSON.parse(readFileSync(`${folder}/package.json`, 'utf8'))
    return `${name} ${version} (${license})\n\n${text}\n`
  })
}
