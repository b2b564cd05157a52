// A standby reads the files of rows while they change, and has to have exactly their rows when it leads.

import { appendFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { replaceFile } from '../../../../core/cluster/replica/replicated-disk.ts'
import { RowFile, recordsOf } from '../../../../core/cluster/replica/row-file.ts'
import type { RowNews } from '../../../../core/store/files/thread-storage.ts'
import { tableKey } from '../../../../core/store/metadata/key-value-key.ts'
import { KeyValueStore } from '../../../../core/store/metadata/key-value-store.ts'
import { newFolder, removeFolders } from '../../store/store-bench.ts'
import { fastDisk } from './support.ts'

afterAll(removeFolders)

/** A record for each letter, which is its key and fills its value. */
function records(letters: string, size = 1): Buffer {
  const rowOf = (letter: string) => ({
    key: tableKey('t', Buffer.from(letter)),
    value: Buffer.alloc(size, letter),
  })
  return Buffer.concat([...letters].flatMap((letter) => [...recordsOf([rowOf(letter)])]))
}

/** The letters, behind a plus if they add to the earlier ones. */
function textOf(news: RowNews | undefined): string | undefined {
  const letters = news?.batches.map((batch) => batch.toString().at(-1)).join('')
  return news?.isFromStart === false ? `+${letters}` : letters
}

function newFile(): [string, RowFile] {
  const path = join(newFolder(), 'rows')
  return [path, new RowFile(fastDisk, path)]
}

test('reads a file as it appears, grows, is replaced and is damaged', () => {
  const [path, file] = newFile()
  const peek = () => textOf(file.peek())
  const append = (bytes: Buffer) => {
    appendFileSync(path, bytes)
    return peek()
  }
  expect([peek(), append(records('a')), peek()]).toEqual([undefined, 'a', undefined])
  expect(append(records('b').subarray(0, -1))).toBe(undefined)
  expect(append(records('b').subarray(-1))).toBe('+b')
  for (const letters of ['uvw', 'xyz']) replaceFile(fastDisk, path, records(letters))
  expect([peek(), append(Buffer.alloc(20, 1))]).toEqual(['xyz', undefined])
  expect(() => file.readRest()).toThrow(/damaged/)
})

test('reads a large file in steps', () => {
  const [path, file] = newFile()
  writeFileSync(path, records('abc', 600_000))
  const steps = [file.peek(), file.peek()]
  expect(steps.flatMap((news) => [textOf(news), news?.hasMore])).toEqual(['ab', true, '+c', false])
})

const endings = [
  ['is unchanged', 'ab', '+'],
  ['has grown', 'abc', '+c'],
  ['has other rows of the same size', 'xbc', 'xbc'],
  ['has become shorter', 'a', 'a'],
  ['is empty', '', ''],
]

test.each(endings)('a takeover gets the rest of a file that %s', (_, letters, rest) => {
  const [path, file] = newFile()
  writeFileSync(path, records('ab'))
  file.peek()
  writeFileSync(path, Buffer.concat([records(letters), records('t').subarray(0, -1)]))
  expect(textOf(file.readRest())).toBe(rest)
  file.append([Buffer.from('n')])
  expect(textOf(new RowFile(fastDisk, path).readRest())).toBe(`${letters}n`)
})

test.each([
  ['grown', (path: string) => appendFileSync(path, records('b')), '+b'],
  ['been replaced', (path: string) => replaceFile(fastDisk, path, records('ab')), 'ab'],
])('a takeover does not go by checksums alone if the file has %s', (_, change, rest) => {
  const [path, file] = newFile()
  writeFileSync(path, records('a'))
  file.peek()
  change(path)
  expect([file.size() === 0, textOf(file.readRest())]).toEqual([false, rest])
})

function lettersIn(store: KeyValueStore): string {
  onTestFinished(() => store.close())
  const keys = [...'xabc'].map((letter) => Buffer.from(letter))
  return store.get({ op: 'keyValueGet', table: 't', keys }).join('')
}

test.each(endings)('a preloaded key-value table has the rows of a file that %s', (_, letters) => {
  for (const hasSeenIt of [false, true]) {
    const [path, file] = newFile()
    const store = new KeyValueStore(newFolder(), file)
    writeFileSync(path, records('ab'))
    store.preload()
    replaceFile(fastDisk, path, records(letters))
    if (hasSeenIt) store.preload()
    expect(lettersIn(store)).toBe(letters)
  }
})

test('a key-value table that a standby could not write is built at its first use', () => {
  const [[path, file], folder] = [newFile(), newFolder()]
  const store = new KeyValueStore(join(folder, 'scratch'), file)
  writeFileSync(join(folder, 'scratch'), 'This file is in the way of the folder.')
  writeFileSync(path, records('a'))
  const onFailure = vi.fn()
  store.preload(onFailure)
  rmSync(join(folder, 'scratch'))
  appendFileSync(path, records('b'))
  store.preload(onFailure)
  expect(onFailure).toHaveBeenCalledOnce()
  expect(lettersIn(store)).toBe('ab')
})
