import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'

/** The offset cannot be unset, so the script has a process of its own. */
const script = `
  await import('../../support/register-typescript.js')
  const { setWallOffset, wallNow } = await import('../../../shared/bus/wall-clock.ts')
  const read = (own) => {
    Date.now = () => own
    return wallNow(100)
  }
  const alone = read(90_000)
  setWallOffset(50_000)
  console.log(JSON.stringify({ alone, close: read(51_000), ahead: read(90_000), behind: read(0) }))
`

test("a node goes by its own clock, unless that is seconds away from the cluster's time", () => {
  const cwd = import.meta.dirname
  const output = execFileSync(process.execPath, ['--input-type=module', '-e', script], { cwd })
  const times = JSON.parse(String(output))
  expect(times).toEqual({ alone: 90_000, close: 51_000, ahead: 50_100, behind: 50_100 })
})
