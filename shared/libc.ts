// Calls of the C library that Node.js does not offer. The broker also works without them.
// This file opens a library, unlike the rest of shared/, since both core/ and gateways/ need it.

export interface Libc {
  /** `malloc_trim` gives freed memory back to the system. Only glibc has it, so this throws with musl. */
  trimHeap(): void
  /** `TCP_QUICKACK` acknowledges what a socket has received, and further data until the socket answers again. */
  sendTcpAck(descriptor: number): void
  /** Opens and closes a descriptor whose number is at least `lowest`. False if the process may have no such number. */
  touchDescriptor(lowest: number): boolean
}

const ipprotoTcp = 6
const tcpQuickAck = 12
const fDupfdCloexec = 1030

/** Throws if the system is not Linux, or if Node.js was started with `--no-experimental-ffi`. */
export function loadLibc(): Libc {
  if (process.platform !== 'linux') throw new Error('only Linux has these calls')
  // `null` stands for the libraries that Node.js has loaded already, so no file is opened.
  const { lib, functions } = loadForeignFunctions().dlopen(null, {
    setsockopt: { arguments: ['i32', 'i32', 'i32', 'pointer', 'u32'], return: 'i32' },
    fcntl: { arguments: ['i32', 'i32', 'i32'], return: 'i32' },
    close: { arguments: ['i32'], return: 'i32' },
  })
  const on = Int32Array.of(1)
  return {
    trimHeap: () => lib.getFunction('malloc_trim', { arguments: ['u64'], return: 'i32' })(0n),
    sendTcpAck: (descriptor) =>
      functions.setsockopt(descriptor, ipprotoTcp, tcpQuickAck, on, on.byteLength),
    touchDescriptor: (lowest) => {
      const copy = functions.fcntl(0, fDupfdCloexec, lowest)
      return copy >= 0 && functions.close(copy) === 0
    },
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
