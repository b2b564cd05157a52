// Strings, symbols and binaries in the bytes of a message, and what becomes of them in properties of
// 0-9-1: shortstrs, which hold 255 bytes.

import type { Scratch } from '../bytes/scratch.ts'
import { Code, constructorOf } from './constructors.ts'
import { URN_UUID_SIZE, writeUrn } from './field-writer.ts'

// HOT: once per property that is text
/** Appends a string, symbol or binary of at most 255 bytes as a shortstr; false for anything else. */
export function writeShort(out: Scratch, bytes: Uint8Array, view: DataView, at: number): boolean {
  const from = textAt(view, at)
  const size = textSize(view, at)
  if (from < 0 || size > 255) return false
  out.u8(size)
  out.copy(bytes, from, size)
  return true
}

/** Whether a message-id or correlation-id has a place in a shortstr. */
export function idFits(view: DataView, at: number): boolean {
  const code = view.getUint8(at)
  if (code === Code.binary8 || code === Code.binary32) return false
  return textAt(view, at) < 0 || textSize(view, at) < 256
}

/** Appends a message-id or correlation-id as text. */
export function writeId(out: Scratch, bytes: Uint8Array, view: DataView, at: number): boolean {
  if (at < 0 || !idFits(view, at)) return false
  const found = constructorOf(view.getUint8(at))
  if (found?.type === 'uuid') {
    out.u8(URN_UUID_SIZE)
    writeUrn(out, view, at + 1)
    return true
  }
  if (found?.type === 'ulong') {
    const value =
      found.width === 8 ? view.getBigUint64(at + 1) : found.width === 1 ? view.getUint8(at + 1) : 0
    writeText(out, String(value))
    return true
  }
  return writeShort(out, bytes, view, at)
}

/** Appends a text of ASCII as a shortstr. */
export function writeText(out: Scratch, ascii: string): void {
  out.reserve(ascii.length + 1)
  out.view.setUint8(out.at++, ascii.length)
  for (let i = 0; i < ascii.length; i++) out.view.setUint8(out.at++, ascii.charCodeAt(i))
}

/** Where the bytes of a string, symbol or binary begin; -1 for other values and for none (`at` -1). */
export function textAt(view: DataView, at: number): number {
  if (at < 0) return -1
  const code = view.getUint8(at)
  if (code === Code.utf8 || code === Code.symbol8 || code === Code.binary8) return at + 2
  return code === Code.utf32 || code === Code.symbol32 || code === Code.binary32 ? at + 5 : -1
}

export function textSize(view: DataView, at: number): number {
  if (at < 0) return 0
  return view.getUint8(at) < 0xb0 ? view.getUint8(at + 1) : view.getUint32(at + 1)
}

export function asciiOf(view: DataView, at: number, size: number): string {
  let text = ''
  for (let i = 0; i < size; i++) text += String.fromCharCode(view.getUint8(at + i))
  return text
}

/** Whether the value at `at` is this text of ASCII. */
export function isText(view: DataView, at: number, text: string): boolean {
  const from = textAt(view, at)
  return (
    from >= 0 && textSize(view, at) === text.length && asciiOf(view, from, text.length) === text
  )
}
