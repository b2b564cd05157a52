// How much memory the node may use.

import { totalmem } from 'node:os'
import type { Config } from '../../../shared/config/schema.ts'
import { cgroupLimitBytes } from './cgroup-limit.ts'

/** The memory of the machine, or the limit of the container or of the settings if that is lower. */
export function availableBytes(config: Config): number {
  const limits = [
    totalmem(),
    process.constrainedMemory(),
    cgroupLimitBytes(),
    config.total_memory_available_override_value,
  ]
  return Math.min(...limits.filter((bytes) => bytes > 0))
}

/** The memory watermark: how many bytes the node may use before publishers are blocked. */
export function highWatermarkBytes(config: Config, available: number): number {
  const absolute = config['vm_memory_high_watermark.absolute']
  return absolute > 0
    ? absolute
    : Math.floor(config['vm_memory_high_watermark.relative'] * available)
}
