// The programs that some tests need, and npm does not install. Without one, its tests are skipped.

import { existsSync } from 'node:fs'
import { checkNatsServer } from '../../core/cluster/nats/nats-version.ts'

export const natsServer: string = process.env['NATS_SERVER'] ?? 'nats-server'

export const chromiumPath: string | undefined = [
  process.env['WARREN_TEST_CHROMIUM'] ?? '',
  // The same engine without the browser's own user interface, which costs more than the page.
  '/usr/bin/chromium-headless-shell',
  '/usr/bin/chromium',
  '/usr/bin/chromium-browser',
  '/usr/bin/google-chrome',
].find((path) => path !== '' && existsSync(path))

export function hasNatsServer(): boolean {
  try {
    checkNatsServer(natsServer)
    return true
  } catch {
    return false
  }
}

/** A sentence for each program that is missing. */
export function missingTools(): string[] {
  const missing: string[] = []
  if (!hasNatsServer())
    missing.push(
      'Tests of clusters need nats-server 2.15.1 or newer, in the PATH or named by NATS_SERVER.',
    )
  if (chromiumPath === undefined)
    missing.push('Tests of pages need Chromium, in /usr/bin or named by WARREN_TEST_CHROMIUM.')
  return missing
}
