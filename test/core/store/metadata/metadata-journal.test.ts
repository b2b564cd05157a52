// The journal of the metadata: what counts after a crash at any point.

import { mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import { nodeDisk } from '../../../../core/store/files/disk.ts'
import { MetadataJournal } from '../../../../core/store/metadata/metadata-journal.ts'
import { applyBatches, RowBatch } from '../../../../core/store/metadata/row-batch.ts'

const folders: string[] = []

function newFile(): string {
  const folder = mkdtempSync(join(tmpdir(), 'warren-journal-'))
  folders.push(folder)
  return join(folder, 'journal')
}

afterEach(() => {
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true, force: true })
})

function textsIn(file: string): string[] {
  return new MetadataJournal(nodeDisk, file).found.map((rows) => Buffer.from(rows).toString())
}

function written(...texts: readonly string[]): string {
  const file = newFile()
  const journal = new MetadataJournal(nodeDisk, file)
  for (const text of texts) expect(journal.append(Buffer.from(text))).toBe(true)
  return file
}

describe('the journal of the metadata', () => {
  test('has what was written, in order', () => {
    expect(textsIn(newFile())).toEqual([])
    expect(textsIn(written('one', 'two', 'three'))).toEqual(['one', 'two', 'three'])
  })

  test('leaves out a record that is torn', () => {
    const file = written('one', 'two')
    const bytes = readFileSync(file)
    bytes.writeUInt8(0, bytes.indexOf('two') + 2)
    writeFileSync(file, bytes)
    expect(textsIn(file)).toEqual(['one'])
  })

  test.each([
    ['its rows', 20, 21],
    ['its size', 8, 10],
    ['all of it', 8, 23],
    ['the header and itself', 0, 23],
  ])('refuses a record that others follow if %s is damaged', (_, from, to) => {
    const file = written('one', 'two', 'three')
    writeFileSync(file, readFileSync(file).fill(0, from, to))
    expect(() => textsIn(file)).toThrow(/is damaged|wrong checksum/)
  })

  test('forgets what was there before it was cleared, wherever new records end', () => {
    const file = written('one', 'two', 'six')
    const journal = new MetadataJournal(nodeDisk, file)
    journal.clear()
    expect(textsIn(file)).toEqual([])
    // As long as the first old record, so the second old one follows it at once.
    journal.append(Buffer.from('new'))
    expect(textsIn(file)).toEqual(['new'])
  })

  test('goes on with its records if the disk refuses to clear it', () => {
    const file = newFile()
    let refuses = false
    const write: typeof nodeDisk.write = (fd, bytes, size, position) => {
      if (refuses && position === 0) throw new Error('no space left on device')
      nodeDisk.write(fd, bytes, size, position)
    }
    const journal = new MetadataJournal({ ...nodeDisk, write }, file)
    journal.append(Buffer.from('one'))
    refuses = true
    expect(() => journal.clear()).toThrow('no space left')
    journal.append(Buffer.from('two'))
    expect(textsIn(file)).toEqual(['one', 'two'])
  })

  test('refuses what has no room, and takes what has', () => {
    const journal = new MetadataJournal(nodeDisk, newFile())
    const large = Buffer.alloc(600_000)
    expect([journal.append(large), journal.append(large)]).toEqual([true, false])
    expect(journal.append(Buffer.from('small'))).toBe(true)
    journal.clear()
    expect(journal.append(large)).toBe(true)
  })

  test('begins anew if the broker was ended while it made the file, and refuses a damaged one', () => {
    const file = written('one')
    truncateSync(file, 100)
    expect(() => textsIn(file)).toThrow('cut short')
    writeFileSync(file, Buffer.alloc(100))
    expect(textsIn(file)).toEqual([])
    const bytes = readFileSync(file)
    bytes.writeUInt8(bytes.readUInt8(0) ^ 1, 0)
    writeFileSync(file, bytes)
    expect(() => textsIn(file)).toThrow('wrong checksum')
  })
})

test('batches are applied to rows as a table would take them, in the order of keys', () => {
  const row = (key: string, value: string): { key: Buffer; value: Buffer } => ({
    key: Buffer.from(key),
    value: Buffer.from(value),
  })
  const first = new RowBatch()
  first.put(Buffer.from('b'), Buffer.from('new'))
  first.put(Buffer.from('a'), Buffer.from('gone soon'))
  first.put(Buffer.from('zz'), Buffer.from('last'))
  const second = new RowBatch()
  second.remove(Buffer.from('a'))
  second.remove(Buffer.from('d'))
  second.put(Buffer.from('c'), Buffer.from('changed'))
  const rows = [row('aa', '1'), row('c', '2'), row('d', '3'), row('e', '4')]
  const after = [...applyBatches(rows, [first.take(), second.take()])]
  expect(after.map(({ key, value }) => `${Buffer.from(key)}=${Buffer.from(value)}`)).toEqual([
    'aa=1',
    'b=new',
    'c=changed',
    'e=4',
    'zz=last',
  ])
})
