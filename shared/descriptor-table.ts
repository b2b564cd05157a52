// Linux doubles the table of a process's file descriptors whenever it is full, and the thread that asks for the next
// one stands still for 10 to 15 ms. In a storm of connections, that would be the thread that moves messages.

import { loadLibc } from './libc.ts'

/** The table for so many descriptors takes half a megabyte. It never shrinks. */
const sizeMax = 65_536
const usualSize = 64

/** Takes about 15 ms, so it has to be called where no client waits. */
export function growDescriptorTable(): void {
  try {
    const libc = loadLibc()
    // Sizes are powers of two, so the first number of the upper half is enough. `ulimit -n` may forbid it.
    for (let size = sizeMax; size > usualSize; size /= 2) if (libc.touchDescriptor(size / 2)) return
  } catch {
    // Without the C library, the table grows when it has to.
  }
}
