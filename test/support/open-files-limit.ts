// Changes how many files a running broker may have open.

import { execFileSync, spawnSync } from 'node:child_process'
import type { Broker } from './broker.ts'

export const hasPrlimit: boolean = spawnSync('prlimit', ['--version']).status === 0

export function limitOpenFiles(broker: Broker, files: number): void {
  execFileSync('prlimit', ['--pid', `${broker.process?.pid}`, `--nofile=${files}:`])
}
