// Large buffers whose pages come straight from the operating system, and go back to it.
//
// Other buffers come from malloc. Once glibc has freed a large block, it takes the next ones of up to 32 MiB from its
// heaps, where it has to fill them with zeros and seldom gives them back. A cluster node starts new threads each
// time that it leads, so it would keep growing until its memory alarm blocks all publishers.

/**
 * V8 maps a growable buffer by itself, so a page takes memory only once it is written to. Give each view of the
 * buffer an explicit length: otherwise it would follow the buffer's length, which makes every access slower.
 */
export function createMappedMemory(bytes: number): SharedArrayBuffer {
  return new SharedArrayBuffer(bytes, { maxByteLength: bytes })
}
