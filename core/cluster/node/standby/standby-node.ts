// What `warren start` does on a standby until it is promoted.

import { readdirSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import type { Log } from '../../../../shared/log.ts'
import { lagSeconds } from '../../../../shared/standby.ts'
import type { LoadedConfig } from '../../../node/config/load.ts'
import { writeError } from '../../../node/logging/log-output.ts'
import { NodeLog } from '../../../node/logging/node-log.ts'
import { hardenProcess } from '../../../node/supervisor/hardening.ts'
import { makeFolder } from '../../../store/files/disk.ts'
import { requireLock, unusableDirectory } from '../../../store/files/node-directory.ts'
import { ask } from './channels.ts'
import type { Primary } from './connection.ts'
import type { ControlAnswer } from './control-socket.ts'
import { serveControl } from './control-socket.ts'
import { Follower } from './follower.ts'
import { serveMonitor } from './monitor.ts'
import { brokerFiles, finishPromotion } from './promotion.ts'
import type { StandbyState } from './standby-folder.ts'
import { readState, updateState } from './standby-folder.ts'
import type { Opening } from './wire.ts'

/** The primary may die after it was stopped, or lack a group. */
const stallMs = 60_000
const signals = ['SIGTERM', 'SIGINT'] as const

/** Resolves when the data directory is that of a broker, and free for it. */
export async function runStandby(loaded: LoadedConfig, dataDir: string): Promise<void> {
  try {
    makeFolder(dataDir, 0o750)
  } catch (error) {
    throw unusableDirectory(dataDir, error)
  }
  const { release } = await requireLock(dataDir)
  if (readState(dataDir)?.promotion === undefined) await followUntilPromoted(loaded, dataDir)
  else await finishPromotion(loaded, dataDir)
  release()
}

async function followUntilPromoted(loaded: LoadedConfig, dataDir: string): Promise<void> {
  const { config } = loaded
  if (config['standby.primary'] === '') {
    throw new Error(
      `data directory ${dataDir} is that of a standby: start it with standby.primary, and run \`warren standby promote\` if it is to serve`,
    )
  }
  if (readdirSync(dataDir).some((name) => brokerFiles.test(name))) {
    throw new Error(
      `data directory ${dataDir} has the data of a broker, and a standby needs an empty one: move that aside, or remove standby.primary`,
    )
  }
  updateState(dataDir, {})
  const nodeLog = new NodeLog(config)
  const { log } = nodeLog
  for (const warning of loaded.warnings) log.warn(warning)
  const follower = new Follower(config, dataDir, log, (error) => {
    writeError(`warren: the files of this standby cannot be kept: ${(error as Error).message}\n`)
    process.exit(1)
  })
  const closeMonitor = await serveMonitor(config, log, () => follower.status())
  const promoted = Promise.withResolvers<void>()
  let isPromoting = false
  const closeControl = await serveControl(dataDir, async (request) => {
    if (request.op === 'status') return describe(follower)
    if (isPromoting) throw new Error('this standby is being promoted already')
    isPromoting = true
    try {
      const answer = await promote(follower, request.stopsPrimary, loaded, dataDir, log)
      promoted.resolve()
      return answer
    } finally {
      isPromoting = false
    }
  })
  // The files are safe at any moment.
  const exit = (): never => process.exit(0)
  for (const signal of signals) process.on(signal, exit)
  hardenProcess(loaded, log, () => nodeLog.reopen())
  follower.start()
  log.info(`this node is a standby of ${config['standby.primary']}, and serves no clients`)
  await promoted.promise
  for (const signal of signals) process.off(signal, exit)
  closeMonitor()
  closeControl()
  nodeLog.reopen()
}

function describe(follower: Follower): ControlAnswer {
  const { isConnected, lagMs, activity } = follower.status()
  const lag = lagSeconds(lagMs)
  return {
    lines: [
      `This node is a standby, and ${activity}.`,
      lag === null ? 'It has no complete copy yet.' : `Its lag is ${lag} s.`,
    ],
    facts: { role: 'standby', connected: isConnected, lag_seconds: lag, activity },
  }
}

async function promote(
  follower: Follower,
  stopsPrimary: boolean,
  loaded: LoadedConfig,
  dataDir: string,
  log: Log,
): Promise<ControlAnswer> {
  if (follower.status().lagMs === undefined)
    throw new Error('this standby has no complete copy of the data yet')
  const primary = await follower.connect().catch(() => undefined)
  if (primary !== undefined && !stopsPrimary) {
    primary.channels.close()
    throw new Error(
      `the primary serves at ${primary.address}: with --stop-primary, it stops taking publishes for good, and this standby takes over`,
    )
  }
  const isStopped = primary !== undefined && (await stopPrimary(primary))
  const hasAll = isStopped && (await catchUp(follower))
  await follower.stop()
  const { ownClock } = (readState(dataDir) as Required<StandbyState>).copy
  const lagMs = hasAll ? 0 : (follower.status().lagMs as number)
  updateState(dataDir, { promotion: { at: Date.now(), lagMs, isDone: false } })
  await finishPromotion(loaded, dataDir)
  const behind = hasAll
    ? 'It has every message that the primary has confirmed.'
    : `It was ${lagSeconds(lagMs)} s behind: it may lack what the primary has confirmed after ${new Date(ownClock).toISOString()}.`
  log.warn(`this standby is promoted. ${behind}`)
  return {
    lines: [
      `This standby is promoted, and starts to serve. ${behind}`,
      isStopped
        ? 'The old primary takes no more publishes.'
        : 'The old primary has not answered that it stops. If it still runs, it takes publishes until this node reaches it, so keep clients away from it.',
    ],
    facts: {
      lag_seconds: lagSeconds(lagMs),
      complete_until: new Date(ownClock).toISOString(),
      primary_stopped: isStopped,
    },
  }
}

/** A cluster that has lost a group answers the connection, but cannot finish this. */
async function stopPrimary({ channels, dataId }: Primary): Promise<boolean> {
  const timer = setTimeout(() => channels.close(), stallMs)
  try {
    await ask(channels, { purpose: 'replace', dataId } satisfies Opening)
    return true
  } catch {
    return false
  } finally {
    clearTimeout(timer)
    channels.close()
  }
}

/** Waits for a round that has begun after the primary had written its last message. False if no more rounds come. */
async function catchUp(follower: Follower): Promise<boolean> {
  const settledAt = performance.now()
  for (let busyAt = settledAt; performance.now() - busyAt < stallMs; await delay(20)) {
    const now = performance.now()
    const { isCopying, lagMs = 0 } = follower.status()
    if (now - lagMs >= settledAt) return true
    if (isCopying) busyAt = now
  }
  return false
}
