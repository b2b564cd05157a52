// Makes single threads of a real node hang.

import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from './wait.ts'

/** The environment of a node whose threads can be told to hang by files in `folder`. */
export function allowHangs(folder: string): Record<string, string> {
  mkdirSync(folder, { recursive: true })
  return {
    HUNG_THREADS_FOLDER: folder,
    NODE_OPTIONS: `--require "${import.meta.dirname}/hung-thread.cjs"`,
  }
}

/** Resolves when the thread hangs, with a function that lets it go on. */
export async function hang(
  env: Readonly<Record<string, string>>,
  thread: string,
): Promise<() => void> {
  const file = join(env['HUNG_THREADS_FOLDER'] as string, thread)
  writeFileSync(file, '')
  await eventually(`the thread '${thread}' hangs`, () => readFileSync(file, 'utf8'))
  return () => rmSync(file)
}
