// What a broker's processes look like from outside (Linux: /proc).

import { existsSync, readdirSync, readFileSync } from 'node:fs'

/** Whether this system can tell. */
export const canInspectProcesses: boolean = existsSync('/proc/self/task')
export const usesGlibc: boolean =
  canInspectProcesses && readFileSync('/proc/self/maps').includes('/libc.so.6')

/** Process ids of the direct children. */
export function childrenOf(pid: number): number[] {
  const children: number[] = []
  for (const task of tasksOf(pid)) {
    const list = readOrEmpty(`/proc/${pid}/task/${task}/children`)
    for (const child of list.split(' ')) if (child !== '') children.push(Number(child))
  }
  return children
}

/** Resident memory of a process and everything below it, in bytes. Shared pages count once each. */
export function residentBytes(pid: number): number {
  return childrenOf(pid).reduce((sum, child) => sum + residentBytes(child), ownResidentBytes(pid))
}

export function ownResidentBytes(pid: number): number {
  return bytesInStatus(pid, /^VmRSS:\s+(\d+) kB$/m)
}

/** The most resident memory that a process has had so far. */
export function peakResidentBytes(pid: number): number {
  return bytesInStatus(pid, /^VmHWM:\s+(\d+) kB$/m)
}

/** The resident pages of mapped files, which the system can take back at any time. */
export function mappedBytes(pid: number): number {
  return bytesInStatus(pid, /^RssFile:\s+(\d+) kB$/m)
}

function bytesInStatus(pid: number, line: RegExp): number {
  return Number(line.exec(readOrEmpty(`/proc/${pid}/status`))?.[1] ?? '0') * 1024
}

function tasksOf(pid: number): string[] {
  try {
    return readdirSync(`/proc/${pid}/task`)
  } catch {
    // The process has just gone.
    return []
  }
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    // The process has just gone.
    return ''
  }
}

export function commandOf(pid: number): string {
  return readFileSync(`/proc/${pid}/cmdline`, 'utf8')
}

export function gatewayProcessesOf(pid: number): number[] {
  return childrenOf(pid).filter((child) => commandOf(child).includes('gateways/process'))
}
