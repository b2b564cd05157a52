// Gives the DataView of a byte array, and makes it only once for each array.
//
// HOT: frames are read and written about three times as fast through a DataView (bench/micro). It
// takes up to four bytes at a time, and V8 knows only one kind of DataView. Of byte arrays it knows
// many (plain ones, Buffers made here, Buffers made by a socket, ...), and once a function has seen
// more than four kinds, each `bytes[i]` in it becomes slow. `viewOf` reads a property of such an
// array, so it is slow in the same way. Whoever needs a view for every message keeps it beside the
// bytes; that saves 4 to 7 % of the threads' time (EPYC, Node 20.20, perf on 16 B 1:1).

/** A view that `viewOf` has made. */
export interface ByteView extends DataView {
  /** The array that it shows. */
  readonly bytes: Uint8Array
  /** The same as `byteLength`, whose getter is a call into V8's runtime. */
  readonly size: number
}

interface Viewed extends Uint8Array {
  readonly dataView?: ByteView
}

/**
 * The DataView of exactly the bytes in `bytes`. It is kept as a property of the array: the first
 * call for an array takes about half a microsecond, later ones only read that property.
 */
export function viewOf(bytes: Uint8Array): ByteView {
  const view = (bytes as Viewed).dataView
  return view === undefined ? attachView(bytes) : view
}

function attachView(bytes: Uint8Array): ByteView {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length) as {
    -readonly [K in keyof ByteView]: ByteView[K]
  }
  view.bytes = bytes
  view.size = bytes.length
  // The property is not enumerable, so that tests which compare arrays compare only their bytes.
  Object.defineProperty(bytes, 'dataView', { value: view })
  return view
}

// HOT: once or twice per message
/** Whether the `size` bytes of `view` at `at` equal those of `other` at `otherAt`. */
export function matchesAt(
  view: DataView,
  at: number,
  other: DataView,
  size: number,
  otherAt = 0,
): boolean {
  if (size < 4) {
    for (let i = 0; i < size; i++)
      if (view.getUint8(at + i) !== other.getUint8(otherAt + i)) return false
    return true
  }
  // Keys mostly differ at their ends, so that is where this begins.
  for (let i = (size - 4) | 0; i > 0; i = (i - 4) | 0) {
    if (view.getInt32((at + i) | 0, true) !== other.getInt32((otherAt + i) | 0, true)) return false
  }
  return view.getInt32(at, true) === other.getInt32(otherAt, true)
}
