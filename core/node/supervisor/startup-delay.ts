// The wait of `listeners.startup_delay`.

import { setTimeout as delay } from 'node:timers/promises'
import type { Config } from '../../../shared/config/schema.ts'
import type { Log } from '../../../shared/log.ts'

export async function awaitStartupDelay(config: Config, log: Log): Promise<void> {
  const seconds = config['listeners.startup_delay']
  if (seconds === 0) return
  log.info(`the listeners open in ${seconds} s (listeners.startup_delay)`)
  await delay(seconds * 1000)
}
