// Makes one bundle of several entries that import nearly the same modules, so that the package has those once.
// Each entry keeps its file, which loads the bundle and calls the function that stands for the entry.

import { readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { dist, writeFile } from './build-cache.js'
import { loadExpression } from './code-cache.js'

/** Writes the module `name`, which is then bundled like any entry. All `members` lie in the same folder. */
export function writeSharedEntry(name, members) {
  const lines = members.map((member, index) => {
    const start = `start${index}`
    writeFile(
      join(dist, `${member}.cjs`),
      `Object.assign(exports, ${loadExpression(dirname(name), `${name}.cjs`)}.${start}())\n`,
    )
    const code = readFileSync(join(dist, `${member}.js`), 'utf8')
    if (/^export /m.test(code)) {
      return `import * as member${index} from './${basename(member)}.js'\nexport const ${start} = () => member${index}`
    }
    // An entry without exports starts to work when it is loaded, so its statements go into a function.
    const imports = /^import .*\n/gm
    const deferred = `${code.match(imports).join('')}export function ${start}() {\n${code.replace(imports, '')}}\n`
    writeFile(join(dist, `${member}.deferred.js`), deferred)
    return `export { ${start} } from './${basename(member)}.deferred.js'`
  })
  writeFile(join(dist, `${name}.js`), lines.join('\n'))
}
