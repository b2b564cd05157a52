// The size of a file system and its free space, from what `statfs` says.

interface VolumeStats {
  readonly blocks: number
  readonly bavail: number
  readonly frsize: number
}

/** Blocks are counted in `frsize`. `bsize` is only the best size for a write, and is 1 MiB on some mounts. */
export function volumeOf({ blocks, bavail, frsize }: VolumeStats): {
  readonly totalBytes: number
  readonly freeBytes: number
} {
  return { totalBytes: blocks * frsize, freeBytes: bavail * frsize }
}
