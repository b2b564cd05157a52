// Definitions files as people save them, and where the broken ones are broken.

import { expect, test } from 'vitest'
import { decodeFile, parseFileText } from '../../../shared/definitions/file-text.ts'

test.each([
  [
    '{"queues": [\n  {"name": "a"},\n]}',
    "JSON at line 2, column 16: no comma may stand before ']'",
  ],
  ['{\n"queues": [],\n}', "JSON at line 2, column 13: no comma may stand before '}'"],
  ['{"queues": [\n\n  // none\n]}', 'JSON at line 3, column 3: unexpected "/"'],
  ['{"queues": []\n "users": []}', "JSON at line 2, column 2: Expected ',' or '}'"],
  ['{"queues": [\n', 'JSON at line 2, column 1: Unexpected end'],
  ['queues:\n\t- name: a\n', 'YAML at line 2, column 1: Tabs are not allowed as indentation'],
  ['queues: []\nusers: []\nqueues: []\n', 'YAML at line 3, column 1: Map keys must be unique'],
  ['queues: []\n---\nusers: []\n', 'YAML at line 2, column 1: a second document'],
  ['// shop\n{}', 'JSON at line 1, column 1: unexpected "/"'],
  ['', 'the file is empty'],
  [' \n# nothing yet\n', 'the file is empty'],
])('%j is refused with its place and cause', async (text, expected) => {
  await expect(parseFileText(text)).rejects.toThrow(expected)
})

test('YAML may merge the fields of an anchor', async () => {
  const text = 'x-usual: &usual {durable: false}\nqueues:\n  - {<<: *usual, name: a}\n'
  expect(await parseFileText(text)).toMatchObject({ queues: [{ durable: false, name: 'a' }] })
})

test('a file is UTF-8, with or without a byte order mark', () => {
  expect(decodeFile(Buffer.from('\ufeff{"größe": 1}'))).toBe('{"größe": 1}')
  for (const bytes of [Buffer.from('größe', 'latin1'), Buffer.from('\ufeff{}', 'utf16le')])
    expect(() => decodeFile(bytes)).toThrow('not UTF-8')
})
