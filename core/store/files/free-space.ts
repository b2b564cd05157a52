// How much free space there is where the data directory is.

import { statfs } from 'node:fs/promises'
import { volumeOf } from '../../../shared/volume.ts'

/** Undefined if the system does not tell. */
export function readVolume(path: string): Promise<ReturnType<typeof volumeOf> | undefined> {
  return statfs(path).then(volumeOf, () => undefined)
}

/** Bytes that are free for this process. */
export async function freeBytes(path: string): Promise<number | undefined> {
  return (await readVolume(path))?.freeBytes
}

/** Throws as a full disk does, unless `needed` bytes fit. The rounding keeps the two numbers apart. */
export function requireRoom(place: string, free: number, needed: number): void {
  if (needed <= free) return
  const text = `${place} has ${Math.floor(free / 1e6)} MB free, but at least ${Math.ceil(needed / 1e6)} MB are needed`
  throw Object.assign(new Error(text), { code: 'ENOSPC' })
}
