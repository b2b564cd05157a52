// Calls of the C library that Node.js does not offer. The broker also works without them.
// This file opens a library, unlike the rest of shared/, since both core/ and gateways/ need it.

export interface Libc {
  /** `malloc_trim` gives freed memory back to the system. Only glibc has it, so this throws with musl. */
  trimHeap(): void
  /** `mallopt`: blocks from `mappedBytes` on go back to the system when freed, as does a free end of a heap beyond `keptBytes`. */
  setHeapThresholds(mappedBytes: number, keptBytes: number): void
  /** `MADV_DONTNEED` gives back the pages that lie wholly within `bytes`. */
  discardPages(bytes: Buffer): void
  /** `TCP_QUICKACK` acknowledges what a socket has received, and further data until the socket answers again. */
  sendTcpAck(descriptor: number): void
}

const ipprotoTcp = 6
const tcpQuickAck = 12
const madvDontNeed = 4
const mTrimThreshold = -1
const mMmapThreshold = -3

/** Throws if the system is not Linux, or if Node.js was started with `--no-experimental-ffi`. */
export function loadLibc(): Libc {
  if (process.platform !== 'linux') throw new Error('only Linux has these calls')
  const ffi = loadForeignFunctions()
  // `null` stands for the libraries that Node.js has loaded already, so no file is opened.
  const { lib, functions } = ffi.dlopen(null, {
    setsockopt: { arguments: ['i32', 'i32', 'i32', 'pointer', 'u32'], return: 'i32' },
    madvise: { arguments: ['pointer', 'u64', 'i32'], return: 'i32' },
    getpagesize: { arguments: [], return: 'i32' },
  })
  const on = Int32Array.of(1)
  return {
    trimHeap: () => lib.getFunction('malloc_trim', { arguments: ['u64'], return: 'i32' })(0n),
    setHeapThresholds: (mappedBytes, keptBytes) => {
      const mallopt = lib.getFunction('mallopt', { arguments: ['i32', 'i32'], return: 'i32' })
      mallopt(mMmapThreshold, mappedBytes)
      mallopt(mTrimThreshold, keptBytes)
    },
    discardPages: (bytes) => {
      const page = BigInt(functions.getpagesize())
      const address = ffi.getRawPointer(bytes)
      const from = ((address + page - 1n) / page) * page
      const to = ((address + BigInt(bytes.length)) / page) * page
      if (to > from) functions.madvise(from, to - from, madvDontNeed)
    },
    sendTcpAck: (descriptor) =>
      functions.setsockopt(descriptor, ipprotoTcp, tcpQuickAck, on, on.byteLength),
  }
}

/** Node.js would warn in each thread that the module is experimental, which an operator can do nothing about. */
function loadForeignFunctions() {
  const { emitWarning } = process
  process.emitWarning = () => {}
  try {
    return process.getBuiltinModule('node:ffi')
  } finally {
    process.emitWarning = emitWarning
  }
}
