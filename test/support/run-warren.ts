// Runs the program as a shell does.

import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'

export const main: string = fileURLToPath(new URL('../../dist/core/main.js', import.meta.url))

export interface Outcome {
  readonly code: number
  readonly out: string
  readonly err: string
}

export interface Surroundings {
  readonly env?: Readonly<Record<string, string>>
  /** What it reads as its standard input. */
  readonly input?: string
  /** The path by which it is called. */
  readonly program?: string
}

export function runWarren(args: readonly string[], around: Surroundings = {}): Promise<Outcome> {
  const { env = {}, input = '', program = main } = around
  return new Promise((resolve) => {
    const options = {
      env: { PATH: process.env['PATH'], SYS_PREFIX: process.env['SYS_PREFIX'], ...env },
    }
    const child = execFile(process.execPath, [program, ...args], options, (error, out, err) => {
      resolve({ code: typeof error?.code === 'number' ? error.code : 0, out, err })
    })
    // A short command may have ended before its input is written.
    child.stdin?.on('error', () => {}).end(input)
  })
}
