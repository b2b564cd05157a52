// Changes of files, as they stand in the blocks of the feed. All numbers are 32-bit words:
//
//   words << 8 | kind, bytes of the path, size, position (2 words), then the path and the data

import { copyBytes } from '../../../shared/bytes/copy.ts'
import { highWord, joinWords, lowWord } from '../../../shared/bytes/words.ts'

export const FileOpKind = {
  create: 1,
  write: 2,
  /** A write of `size` zeros, which are not sent. The log fills its files with zeros in advance. */
  zeros: 3,
  /** The file gets the size `position`. */
  truncate: 4,
  /** The data is the new path. */
  rename: 5,
  remove: 6,
  makeFolder: 7,
  removeFolder: 8,
} as const

export interface FileOp {
  readonly kind: number
  /** Relative to the replicated folder. */
  readonly path: string
  readonly position?: number
  readonly data?: Uint8Array
}

/** Most bytes of data in one op. With its path it fills one block of the feed. */
export const dataBytesMax: number = 252 * 1024

const headWords = 5
const zeros = Buffer.alloc(dataBytesMax)

/** The ops that write `bytes` at `position`. */
export function writeOps(path: string, position: number, bytes: Uint8Array): FileOp[] {
  const ops: FileOp[] = []
  for (let at = 0; at < bytes.length; at += dataBytesMax) {
    const data = bytes.subarray(at, at + dataBytesMax)
    const kind = zeros.subarray(0, data.length).equals(data) ? FileOpKind.zeros : FileOpKind.write
    ops.push({ kind, path, position: position + at, data })
  }
  return ops
}

export function wordsOfOp({ kind, path, data }: FileOp): number {
  const dataBytes = kind === FileOpKind.zeros ? 0 : (data?.length ?? 0)
  return headWords + ((Buffer.byteLength(path) + dataBytes + 3) >> 2)
}

/** Fills `words`, which has the length `wordsOfOp(op)`. */
export function encodeOp({ kind, path, position = 0, data }: FileOp, words: Int32Array): void {
  const bytes = bytesBehindHead(words)
  const pathBytes = bytes.write(path)
  const size = data?.length ?? 0
  words.set([(words.length << 8) | kind, pathBytes, size, lowWord(position), highWord(position)])
  if (data !== undefined && kind !== FileOpKind.zeros) copyBytes(data, 0, bytes, pathBytes, size)
}

export function decodeOp(words: Int32Array): Required<FileOp> {
  const [first = 0, pathBytes = 0, size = 0, low = 0, high = 0] = words
  const kind = first & 255
  const bytes = bytesBehindHead(words)
  const data = (kind === FileOpKind.zeros ? zeros : bytes.subarray(pathBytes)).subarray(0, size)
  return { kind, path: bytes.toString('utf8', 0, pathBytes), position: joinWords(low, high), data }
}

/** Splits a run of ops into the words of each. */
export function splitOps(words: Int32Array): Int32Array[] {
  const ops: Int32Array[] = []
  for (let at = 0; at < words.length; at += (words[at] as number) >>> 8) {
    ops.push(words.subarray(at, at + ((words[at] as number) >>> 8)))
  }
  return ops
}

function bytesBehindHead({ buffer, byteOffset, byteLength }: Int32Array): Buffer {
  return Buffer.from(buffer, byteOffset + headWords * 4, byteLength - headWords * 4)
}
