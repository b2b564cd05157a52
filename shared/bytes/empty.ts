// Empty typed arrays, with which tables begin that may never be used. Even an empty one of its own would
// cost each queue or channel 200 bytes.

export const noBytes: Uint8Array = new Uint8Array(0)
export const noInts: Int32Array = new Int32Array(0)
export const noDoubles: Float64Array = new Float64Array(0)

/** A table with room for more entries gives its memory back when it gets empty. Smaller ones would regrow too often. */
export const idleCapacityMax = 8192
