/** A stand-in for an LDAP server: simple binds, and searches for values of attributes. */

import type { Socket } from 'node:net'
import { createServer } from 'node:net'
import { BerReader, BerWriter } from 'ldapts'
import type { Listening } from './stand-in.ts'
import { listen } from './stand-in.ts'

/** Attributes by DN. */
export type Entries = Record<string, Record<string, readonly string[]>>

export interface Directory extends Listening {
  requestCount: number
  /** While this is set, it gets each request's socket and id in place of the server. */
  fault?: ((socket: Socket, id: number) => void) | undefined
}

/** Tags and result codes of RFC 4511. */
const Tag = {
  bind: 0x60,
  bound: 0x61,
  search: 0x63,
  entry: 0x64,
  done: 0x65,
  simple: 0x80,
  or: 0xa1,
  equality: 0xa3,
}
const Code = { success: 0, sizeLimitExceeded: 4, noSuchObject: 32, invalidCredentials: 49 }
/** OpenLDAP has this limit by default. */
const entriesMax = 500

export async function startDirectory(entries: Entries): Promise<Directory> {
  // The broker sends one short request at a time, so each chunk is one.
  const serve = (socket: Socket, chunk: Buffer): void => {
    const reader = new BerReader(chunk)
    reader.readSequence()
    const id = reader.readInt() ?? 0
    const operation = reader.readSequence()
    directory.requestCount++
    if (directory.fault !== undefined) directory.fault(socket, id)
    else if (operation === Tag.bind) socket.write(ldapResult(id, Tag.bound, bind(entries, reader)))
    else if (operation === Tag.search) socket.write(search(entries, id, reader))
    else socket.end()
  }
  const server = createServer({ noDelay: true }, (socket) =>
    socket.on('data', (chunk: Buffer) => serve(socket, chunk)),
  )
  const directory: Directory = { ...(await listen(server)), requestCount: 0 }
  return directory
}

export function ldapResult(id: number, tag: number, code: number, text = ''): Buffer {
  return message(id, tag, (writer) => {
    writer.writeEnumeration(code)
    writer.writeString('')
    writer.writeString(text)
  })
}

/** As some real servers do, it accepts every bind without a password, and SASL binds. */
function bind(entries: Entries, reader: BerReader): number {
  reader.readInt()
  const dn = reader.readString() ?? ''
  const password = reader.peek() === Tag.simple ? (reader.readString(Tag.simple) ?? '') : ''
  return password === '' || entries[dn]?.['userPassword']?.includes(password)
    ? Code.success
    : Code.invalidCredentials
}

function search(entries: Entries, id: number, reader: BerReader): Buffer {
  const base = reader.readString() ?? ''
  if (entries[base] === undefined) return ldapResult(id, Tag.done, Code.noSuchObject)
  const isBaseOnly = reader.readEnumeration() === 0
  reader.readEnumeration()
  reader.readInt()
  reader.readInt()
  reader.readBoolean()
  if (reader.peek() === Tag.or) reader.readSequence()
  const conditions: [attribute: string, value: string][] = []
  while (reader.readSequence() === Tag.equality)
    conditions.push([reader.readString() ?? '', reader.readString() ?? ''])
  const fits = (dn: string): boolean =>
    conditions.some(([attribute, value]) => entries[dn]?.[attribute]?.includes(value))
  const found = (isBaseOnly ? [base] : Object.keys(entries).filter((dn) => dn.endsWith(base)))
    .filter((dn) => conditions.length === 0 || fits(dn))
    .map((dn) => message(id, Tag.entry, (writer) => writeEntry(writer, dn, entries[dn] ?? {})))
  if (found.length > entriesMax) return ldapResult(id, Tag.done, Code.sizeLimitExceeded)
  return Buffer.concat([...found, ldapResult(id, Tag.done, Code.success)])
}

function writeEntry(writer: BerWriter, dn: string, attributes: Entries[string]): void {
  writer.writeString(dn)
  writer.startSequence()
  for (const [name, values] of Object.entries(attributes)) {
    writer.startSequence()
    writer.writeString(name)
    writer.startSequence(0x31)
    for (const value of values) writer.writeString(value)
    writer.endSequence()
    writer.endSequence()
  }
  writer.endSequence()
}

function message(id: number, tag: number, write: (writer: BerWriter) => void): Buffer {
  const writer = new BerWriter()
  writer.startSequence()
  writer.writeInt(id)
  writer.startSequence(tag)
  write(writer)
  writer.endSequence()
  writer.endSequence()
  return writer.buffer
}
