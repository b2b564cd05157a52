// Compresses large records of the feed. Each record crosses the network four times and is written twice by each
// nats-server, which costs more than compressing it once.

import { zstdCompressSync, zstdDecompressSync } from 'node:zlib'

/** A smaller record costs nats-server hardly more than an empty one. */
const recordBytesMin = 16 * 1024
/** If more than this share of a record is left, it is sent as it is, and so are the next few without a try. */
const sizeShareMax = 0.6
const recordsSkipped = 16
const zstdMagic = 0xfd2fb528

// Both calls of zstd have no options on purpose. With options, Node.js makes a stream object that keeps its buffers
// until V8 collects the whole heap, and these collections took more time than the compression saved.

/** Compresses the records for one stream. */
export class Compressor {
  private toSkip = 0
  /** By their sequence numbers, in order: how many bytes the compressed records in the stream have saved. */
  private readonly savings: Map<number, number> = new Map()
  private savedBytes = 0

  /** Returns `record` itself if compressing it does not pay. */
  compress(record: Uint8Array): Uint8Array {
    if (record.length < recordBytesMin) return record
    if (this.toSkip > 0) {
      this.toSkip--
      return record
    }
    const compressed = zstdCompressSync(record)
    if (compressed.length <= sizeShareMax * record.length) return compressed
    this.toSkip = recordsSkipped
    return record
  }

  onAppended(sequence: number, savedBytes: number): void {
    if (savedBytes === 0) return
    this.savings.set(sequence, savedBytes)
    this.savedBytes += savedBytes
  }

  /** What was saved in the records from `first` on. The earlier ones are forgotten. */
  savedFrom(first: number): number {
    for (const [sequence, bytes] of this.savings) {
      if (sequence >= first) break
      this.savings.delete(sequence)
      this.savedBytes -= bytes
    }
    return this.savedBytes
  }
}

/** The reverse of `compress`. What is damaged comes back as it is, and is then no valid record. */
export function decompress(bytes: Buffer): Buffer {
  if (bytes.length < 4 || bytes.readUInt32LE() !== zstdMagic) return bytes
  try {
    return zstdDecompressSync(bytes)
  } catch {
    return bytes
  }
}

/** Records are compressed only if all members have said that they have `cluster.compression` on. */
export class CompressionConsent {
  private readonly members: () => readonly number[]
  private readonly accepting: Set<number> = new Set()

  constructor(members: () => readonly number[]) {
    this.members = members
  }

  get isGiven(): boolean {
    return this.members().every((member) => this.accepting.has(member))
  }

  /** What a member has said holds while it is down. */
  hear(member: number, accepts: boolean): void {
    if (accepts) this.accepting.add(member)
    else this.accepting.delete(member)
    // The next node that joins gets the number of one that has left.
    const members = this.members()
    for (const known of this.accepting) if (!members.includes(known)) this.accepting.delete(known)
  }
}
