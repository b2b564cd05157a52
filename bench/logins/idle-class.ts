import { spawnSync } from 'node:child_process'

/** Lets a process have only processor time that nobody else wants. That fails on other systems than Linux. */
export function runOnlyWhenIdle(pid: number): boolean {
  return spawnSync('chrt', ['--idle', '--all-tasks', '--pid', '0', String(pid)]).status === 0
}
