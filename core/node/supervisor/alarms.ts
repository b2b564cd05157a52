// Raises and clears the alarms of a node, which block publishers while memory or disk run short.

import { readFileSync } from 'node:fs'
import type { Arena } from '../../../shared/bus/arena.ts'
import { IdleSlabs } from '../../../shared/bus/idle-slabs.ts'
import { Alarm, NodeWord } from '../../../shared/bus/link.ts'
import { memoryShares } from '../../../shared/config/cluster-settings.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { Log } from '../../../shared/log.ts'
import { pageDiscarder } from '../../../shared/system/allocator.ts'
import { residentBytes } from '../../../shared/system/resident-bytes.ts'
import { freeBytes } from '../../store/files/free-space.ts'
import { availableBytes } from '../config/available-memory.ts'
import type { DiskSample } from './disk-watch.ts'
import { DiskShortage, DiskWatch, diskShortage, needsSmallLogs } from './disk-watch.ts'
import { arenaBytes, criticalBytes } from './memory-plan.ts'
import type { MemorySample } from './memory-watch.ts'
import { MemoryWatch, otherBytes, usedBytes } from './memory-watch.ts'

export interface AlarmOptions {
  readonly config: Config
  readonly log: Log
  readonly watermarkBytes: number
  /** How many bytes have to stay free on the disk. */
  readonly diskLimitBytes: number
  /** Only on the leader of a cluster. */
  readonly memoryNeighbours?: MemoryNeighbours | undefined
}

/** The brokers for other groups of shards share the memory of the process with this one. */
export interface MemoryNeighbours {
  /** See MemorySample. */
  idleSlabs(): number
  /** Called after each look at the memory. */
  tell(idleSlabs: number, isHigh: boolean): void
}

export interface AlarmEvents {
  onChange(): void
  collectGarbage(): void
}

/** How often the node looks whether memory or disk run short. */
const sampleMs = 250
const sampleMsMin = 25
/** About how fast a shard can copy messages into new memory, or the logs can fill a fast disk. */
const growthBytesPerMsMax = 2 * 1024 * 1024
/** Garbage is collected each time that the memory was high in so many samples in a row. */
const samplesPerCollection = 8
const garbageBytesMin = 8 * 1024 * 1024

export class Alarms {
  /** See DiskSample. */
  lowNodes: readonly string[] = []
  private isMemoryHigh = false
  private highSamples = 0
  private isMemoryHighInCluster = false
  private isShortageSetByCluster = false
  private readonly options: AlarmOptions
  private readonly arena: Arena
  private readonly words: Int32Array
  private readonly events: AlarmEvents
  private readonly memoryWatch: MemoryWatch
  private readonly idleSlabs: IdleSlabs
  private ownIdleSlabs = 0
  /** The lowest `otherBytes` since garbage was collected. What the start has left behind counts as growth. */
  private leastOtherBytes = 0
  private readonly availableBytes: number
  private readonly diskWatch: DiskWatch
  /** The system was asked how much of the disk is free, and has not answered yet. */
  private lookingAtDisk = false
  private timer: NodeJS.Timeout | undefined
  private earlyLook: NodeJS.Timeout | undefined
  private earlyDiskLook: NodeJS.Timeout | undefined

  constructor(
    options: AlarmOptions,
    arena: Arena,
    nodeWords: SharedArrayBuffer,
    events: AlarmEvents,
  ) {
    this.options = options
    this.arena = arena
    this.words = new Int32Array(nodeWords)
    this.events = events
    this.memoryWatch = new MemoryWatch(options.watermarkBytes, memoryShares(options.config))
    this.idleSlabs = new IdleSlabs(arena, pageDiscarder())
    this.availableBytes = availableBytes(options.config)
    this.diskWatch = new DiskWatch(options.diskLimitBytes)
    this.setLimits(options.watermarkBytes, options.diskLimitBytes)
  }

  start(): void {
    const look = (): void => {
      this.watchMemory()
      this.collectIfDue()
      this.watchDisk()
    }
    this.timer = setInterval(look, sampleMs)
    look()
  }

  stop(): void {
    clearInterval(this.timer)
    clearTimeout(this.earlyLook)
    clearTimeout(this.earlyDiskLook)
    this.timer = undefined
  }

  /** A changed watermark counts at once, and a changed disk limit with the next look at the disk. */
  setLimits(watermarkBytes: number, diskLimitBytes: number): void {
    this.memoryWatch.watermark = watermarkBytes
    this.diskWatch.limitBytes = diskLimitBytes
    const groups = memoryShares(this.options.config)
    this.arena.allow(arenaBytes(watermarkBytes / groups, this.availableBytes / groups))
    if (this.timer === undefined) return
    this.watchMemory()
    this.watchDisk()
    // Somebody may wait for a slab.
    this.events.onChange()
  }

  private get criticalBytes(): number {
    return criticalBytes(this.memoryWatch.watermark, this.availableBytes)
  }

  /** In a cluster, the memory alarm of any leader blocks the publishers of all. */
  setMemoryHighInCluster(isHigh: boolean): void {
    if (isHigh === this.isMemoryHighInCluster) return
    this.isMemoryHighInCluster = isHigh
    this.set(Alarm.memory, isHigh || this.isMemoryHigh)
  }

  /** In a cluster, the `DiskShortage` of a majority of the nodes counts instead of that of this one. */
  setDiskShortageInCluster(shortage: number): void {
    this.isShortageSetByCluster = true
    this.setFlag(NodeWord.severeDisk, shortage >= DiskShortage.severe)
    this.setFlag(NodeWord.criticalDisk, shortage === DiskShortage.critical)
  }

  /** An early look ends no alarm, or one would begin and end many times a second near the watermark. */
  private watchMemory(isEarly = false): void {
    const { memoryNeighbours } = this.options
    const sample = this.sampleMemory()
    const change = isEarly && this.isMemoryHigh ? undefined : this.memoryWatch.look(sample)
    this.setFlag(NodeWord.criticalMemory, sample.residentBytes > this.criticalBytes)
    this.arena.setRoom(this.memoryWatch.roomBytes(sample), this.criticalBytes - otherBytes(sample))
    this.planEarlyLook(usedBytes(sample))
    this.collectIfGrown(sample)
    this.isMemoryHigh = change ?? this.isMemoryHigh
    memoryNeighbours?.tell(this.ownIdleSlabs, this.isMemoryHigh)
    if (change === undefined) return
    const { config, log } = this.options
    const { watermark } = this.memoryWatch
    const groups = memoryShares(config)
    const inMebibytes = (bytes: number): string => `${Math.round(bytes / 1024 / 1024)} MiB`
    const share =
      groups === 1 ? '' : ` (or ${inMebibytes(watermark / groups)} by the messages of this group)`
    const amount = `${inMebibytes(watermark)} in use${share}`
    // The alarm is set before it is logged, so whoever reads the line finds publishers blocked.
    this.set(Alarm.memory, change || this.isMemoryHighInCluster)
    if (change)
      log.warn(`memory alarm: more than ${amount}, publishers are blocked`, {
        code: 'memory_alarm',
      })
    else log.info(`memory alarm cleared: less than ${amount}`)
  }

  private sampleMemory(): MemorySample {
    const { memoryNeighbours } = this.options
    const isBeyond = residentBytes(readFileSync) > this.memoryWatch.watermark
    this.ownIdleSlabs = this.idleSlabs.look(performance.now(), isBeyond)
    return {
      residentBytes: residentBytes(readFileSync),
      slabsUsed: this.arena.used(),
      slabsIdle: this.ownIdleSlabs + (memoryNeighbours?.idleSlabs() ?? 0),
    }
  }

  /** Garbage should raise no alarm, so it is collected when as much again would reach the watermark. */
  private collectIfGrown(sample: MemorySample): void {
    const other = otherBytes(sample)
    this.leastOtherBytes = Math.min(this.leastOtherBytes, other)
    const free = this.memoryWatch.watermark - usedBytes(sample)
    if (this.isMemoryHigh || other - this.leastOtherBytes < Math.max(free, garbageBytesMin)) return
    this.leastOtherBytes = other
    this.events.collectGarbage()
  }

  /** In a small container, all memory could be gone before the next regular look. */
  private planEarlyLook(used: number): void {
    clearTimeout(this.earlyLook)
    const next = [this.memoryWatch.watermark, this.criticalBytes].find((at) => at >= used)
    const ms = next === undefined ? sampleMs : (next - used) / growthBytesPerMsMax
    if (ms < sampleMs)
      this.earlyLook = setTimeout(() => this.watchMemory(true), Math.max(sampleMsMin, ms))
  }

  private collectIfDue(): void {
    this.highSamples = this.isMemoryHigh ? this.highSamples + 1 : 0
    if (this.highSamples < samplesPerCollection) return
    this.highSamples = 0
    this.events.collectGarbage()
  }

  private watchDisk(): void {
    if (this.lookingAtDisk) return
    this.lookingAtDisk = true
    void freeBytes(this.options.config.data_dir).then((free) => {
      this.lookingAtDisk = false
      const refused = Atomics.load(this.words, NodeWord.failingLogs)
      const { lowNodes, timer } = this
      if (timer !== undefined) this.onDiskSample({ freeBytes: free, refused, lowNodes })
    })
  }

  private onDiskSample(sample: DiskSample): void {
    if (sample.freeBytes !== undefined) this.saveSpace(sample.freeBytes)
    const change = this.diskWatch.look(sample)
    if (change === undefined) return
    const { log, config } = this.options
    const limit = `${Math.round(this.diskWatch.limitBytes / 1e6)} MB`
    const fields = { code: 'disk_alarm', data_dir: config.data_dir, freeBytes: sample.freeBytes }
    this.set(Alarm.disk, change)
    if (!change) log.info('disk alarm cleared', fields)
    else if (sample.refused > 0) log.warn('disk alarm: writes fail, publishers are blocked', fields)
    else if (this.lowNodes.length > 0) {
      const text = `too little free space on ${this.lowNodes.join(', ')}`
      log.warn(`disk alarm: ${text}, publishers are blocked`, { code: 'disk_alarm' })
    } else log.warn(`disk alarm: less than ${limit} free, publishers are blocked`, fields)
  }

  private saveSpace(free: number): void {
    const { limitBytes } = this.diskWatch
    if (!this.isShortageSetByCluster)
      this.setFlag(NodeWord.criticalDisk, diskShortage(free, limitBytes) === DiskShortage.critical)
    const wereSmall = Atomics.load(this.words, NodeWord.smallLogs) !== 0
    const room = this.lowNodes.length > 0 ? 0 : free - limitBytes
    const areSmall = needsSmallLogs(room, this.options.config.shards, wereSmall)
    this.setFlag(NodeWord.smallLogs, areSmall)
    // An idle shard looks for space to free only when it is woken.
    if (areSmall) this.events.onChange()
    // The default limit is less than what is written between two regular looks.
    clearTimeout(this.earlyDiskLook)
    const ms = room / growthBytesPerMsMax
    if (room > 0 && ms < sampleMs)
      this.earlyDiskLook = setTimeout(() => this.watchDisk(), Math.max(sampleMsMin, ms))
  }

  private setFlag(word: number, isSet: boolean): void {
    Atomics.store(this.words, word, Number(isSet))
  }

  private set(alarm: number, raised: boolean): void {
    if (raised) Atomics.or(this.words, NodeWord.alarms, alarm)
    else Atomics.and(this.words, NodeWord.alarms, ~alarm)
    this.events.onChange()
  }
}
