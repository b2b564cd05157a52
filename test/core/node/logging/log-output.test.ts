import { execFileSync } from 'node:child_process'
import { closeSync, constants, mkdtempSync, openSync, rmSync } from 'node:fs'
import { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { waitingBytesMax } from '../../../../core/node/logging/line-queue.ts'
import { LogOutput } from '../../../../core/node/logging/log-output.ts'

test.skipIf(process.platform === 'win32')(
  'lines wait for a slow reader up to a limit, stay whole and in order, and the rest is counted',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'warren-log-'))
    const path = join(folder, 'pipe')
    execFileSync('mkfifo', [path])
    const readEnd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)
    const writeEnd = openSync(path, constants.O_WRONLY | constants.O_NONBLOCK)
    onTestFinished(() => {
      closeSync(writeEnd)
      rmSync(folder, { recursive: true })
    })
    const out = new LogOutput(writeEnd, (lines) => out.write(`${lines}!`))
    const [count, size] = [1000, 10_000]
    for (let i = 0; i < count; i++) out.write(`${String(i).padStart(size - 1)}\n`)

    let text = ''
    for await (const chunk of new Socket({ fd: readEnd, writable: false })) {
      text += chunk
      if (chunk.includes('!')) break
    }
    const lines = text.split('\n')
    expect(lines.pop()).toBe(`${count - lines.length}!`)
    expect(lines.every((line, i) => line === String(i).padStart(size - 1))).toBe(true)
    expect(text.length).toBeGreaterThan(waitingBytesMax)
  },
)
