// Lowers the priority of the HTTP thread while it refuses a flood of requests, so that the threads which move
// messages get the processors first. It does not stay low, since operators need the API most on a busy machine.

import type { ServerResponse } from 'node:http'
import { getPriority, setPriority } from 'node:os'
import { TokenBucket } from '../../shared/token-bucket.ts'
import type { HttpService } from './http-requests.ts'
import type { TimeSource } from './time-source.ts'

/** More than 200 refusals a second are a flood. */
const refusalsMax = 200
const refusalIntervalMs = 5
const calmMs = 2000
const niceness = 10

export class FloodPriority {
  private readonly time: TimeSource
  private readonly setLow: (isLow: boolean) => void
  private readonly refusals = new TokenBucket(refusalsMax, refusalIntervalMs)
  /** Undefined while there is no flood. */
  private lowUntil: number | undefined

  constructor(time: TimeSource, setLow: (isLow: boolean) => void) {
    this.time = time
    this.setLow = setLow
  }

  onAnswer(status: number): void {
    if (status !== 401 && status !== 429) return
    const now = this.time.now()
    if (this.refusals.take(now)) return
    const wasLow = this.lowUntil !== undefined
    this.lowUntil = now + calmMs
    if (wasLow) return
    this.setLow(true)
    this.endIfCalm()
  }

  private readonly endIfCalm = (): void => {
    const { lowUntil = 0, time } = this
    if (time.now() < lowUntil) return time.callAt(lowUntil, this.endIfCalm)
    this.lowUntil = undefined
    this.setLow(false)
  }
}

/** Only for a thread that serves nothing but `service`. */
export function yieldingInFloods(service: HttpService, time: TimeSource): HttpService {
  const usual = getPriority()
  if (!canRaisePriority(usual)) return service
  const priority = new FloodPriority(time, (isLow) =>
    trySetPriority(isLow ? Math.min(19, usual + niceness) : usual),
  )
  function onFinish(this: ServerResponse): void {
    priority.onAnswer(this.statusCode)
  }
  return {
    ...service,
    start: async (host) => {
      const app = await service.start(host)
      return {
        ...app,
        handle: (protocol, request, response) =>
          app.handle(protocol, request, response.on('finish', onFinish)),
      }
    },
  }
}

/** Only Linux has a priority for each thread. Anybody may lower it, but the way back takes a permission. */
function canRaisePriority(usual: number): boolean {
  return process.platform === 'linux' && trySetPriority(usual - 1) && trySetPriority(usual)
}

function trySetPriority(priority: number): boolean {
  try {
    setPriority(priority)
    return true
  } catch {
    return false
  }
}
