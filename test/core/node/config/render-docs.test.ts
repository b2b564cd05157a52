import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { loadConfig } from '../../../../core/node/config/load.ts'
import {
  docsMarkers,
  insertDocs,
  renderDocs,
  renderEffective,
} from '../../../../core/node/config/render-docs.ts'
import { parseScalar } from '../../../../core/node/config/value.ts'
import { settingTable } from '../../../../shared/config/schema.ts'

const rows = renderDocs()
  .split('\n')
  .filter((line) => line.startsWith('| `'))
  .map((line) => line.split(/(?<!\\)\|/).map((cell) => cell.trim()))
const keysOf = (row: string[]) =>
  String(row[1])
    .split(', ')
    .map((key) => key.replaceAll(/`|\.(NAME|N|FIELD)\b/g, ''))
const rowOf = (key: string) => rows.find((row) => keysOf(row).includes(key)) ?? []

test('the documentation names each setting once, in rows of four cells', () => {
  expect(rows.flatMap(keysOf).sort()).toEqual(Object.keys(settingTable).sort())
  for (const row of rows) expect(row).toHaveLength(6)
})

test('keys that are described alike share a row', () => {
  expect(keysOf(rowOf('management.ssl.keyfile'))).toContain('web_stomp.ssl.keyfile')
  expect(keysOf(rowOf('management.ssl.keyfile'))).not.toContain('management.ssl.certfile')
})

test('sizes and times are written with units, which the file reads as the same values', () => {
  expect(rowOf('max_message_size').slice(2, 4)).toEqual(['1B to 512MiB', '`16MiB`'])
  expect(rowOf('handshake_timeout').slice(2, 4)).toEqual(['1ms to 1h, infinity', '`10s`'])
  for (const [key, setting] of Object.entries(settingTable)) {
    if ((setting.type !== 'bytes' && setting.type !== 'duration') || 'derived' in setting) continue
    const written = String(rowOf(key)[3]).replaceAll('`', '')
    expect(parseScalar(setting, written), key).toEqual({ value: setting.default })
  }
})

test('a default that depends on the machine is told as such', () => {
  expect(rowOf('shard_thread')[3]).toContain('cores')
})

test('the documentation replaces what stands between its markers, and nothing else', () => {
  const { start, end } = docsMarkers
  const written = insertDocs(`a\n${start}\nold\n${end}\nb\n`)
  expect(written).toBe(`a\n${start}\n\n${renderDocs()}\n\n${end}\nb\n`)
  expect(insertDocs(String(written))).toBe(written)
  expect(insertDocs('no markers')).toBeUndefined()
})

test('passwords are masked wherever they are shown', () => {
  const set = ['default_pass=hidden1', 'default_users.app.password=hidden2']
  const shown = renderEffective(loadConfig({ env: {}, set }).lines)
  expect(shown).not.toContain('hidden')
  expect(shown).toContain('default_pass = ********')
  expect(shown).toContain('default_users.app.password = ********')
})

test('what is shown is a configuration file with the same effect', () => {
  const folder = mkdtempSync(join(tmpdir(), 'warren-show-'))
  const file = join(folder, 'shown.conf')
  const set = [
    'listeners.tcp.a=127.0.0.1:1',
    'cluster_name=a # b',
    'loopback_users=none',
    'shards=2',
  ]
  const loaded = loadConfig({ env: {}, set })
  const shown = renderEffective(loaded.lines.filter(({ secret }) => !secret))
  writeFileSync(file, shown)
  expect(loadConfig({ file, env: {}, set: [] }).config).toEqual(loaded.config)
  rmSync(folder, { recursive: true })
})
