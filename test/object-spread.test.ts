import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { root } from './support/source-tree.ts'

const { sharedHiddenClasses } = await import(`${root}.ci/object-spread.js`)

test('the build gives objects from one literal the same hidden class, and changes nothing else', () => {
  const source = `function extend({ ...given }) {
    return { ...{ ...given, text: 'é😀 { ...a, b }' }, ...{ ...given, z: 1 } }
  }`
  const script = `${sharedHiddenClasses.transform.handler(source, 'source.js')}
    const given = '{"a":1,"__proto__":{"isAdmin":true}}'
    const [one, other] = Array.from({ length: 100 }, () => extend(JSON.parse(given))).slice(-2)
    JSON.stringify([%HaveSameMap(one, other), Object.getPrototypeOf(one) === Object.prototype, one])`
  const printed = execFileSync(process.execPath, ['--allow-natives-syntax', '--print', script])
  expect(String(printed).trim()).toBe(
    '[true,true,{"a":1,"__proto__":{"isAdmin":true},"text":"é😀 { ...a, b }","z":1}]',
  )
})

test('the bundler keeps that change', () => {
  const bundle = readFileSync(`${root}dist/core/shard/shard-bundle.cjs`, 'utf8')
  expect(bundle.match(/\{\s*\.\.\.\w+,/g)).toBeNull()
})
