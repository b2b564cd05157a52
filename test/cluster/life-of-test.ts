// Ends the clients of publishers.ts together with the test that has connected them.

import { onTestFinished } from 'vitest'

export function lifeOfTest(): AbortController {
  const life = new AbortController()
  onTestFinished(() => life.abort())
  return life
}
