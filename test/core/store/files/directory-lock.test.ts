import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, onTestFinished, test } from 'vitest'
import type { LockOutcome } from '../../../../core/store/files/directory-lock.ts'
import { lockDirectory } from '../../../../core/store/files/directory-lock.ts'
import { localLockOption } from '../../../../core/store/files/file-lock.ts'

const folders: string[] = []

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'warren-lock-'))
  folders.push(folder)
  return folder
}

afterEach(() => {
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true, force: true })
})

function release(outcome: LockOutcome): void {
  if (outcome.kind !== 'locked') throw new Error(`not locked: ${JSON.stringify(outcome)}`)
  outcome.release()
}

describe('the lock of a directory', () => {
  test('has one owner, whose process is told, until it is released', async () => {
    const folder = newFolder()
    const first = await lockDirectory(folder)
    expect(await lockDirectory(folder)).toEqual({ kind: 'busy', pid: process.pid })
    release(first)
    expect(readdirSync(folder)).toEqual(['lock-file'])
    release(await lockDirectory(folder))
  })

  test('goes to one of many that start at once', async () => {
    const folder = newFolder()
    const outcomes = await Promise.all(Array.from({ length: 20 }, () => lockDirectory(folder)))
    const winners = outcomes.filter(({ kind }) => kind === 'locked')
    expect(winners).toHaveLength(1)
    expect(readdirSync(folder)).toEqual(['lock', 'lock-file'])
    for (const winner of winners) release(winner)
  })

  test('of a process that is gone is taken over by one of many', async () => {
    const folder = newFolder()
    const dead = createServer()
    await new Promise<void>((resolve) => {
      dead.listen(join(folder, 'lock-dead'), resolve)
    })
    const { linkSync } = await import('node:fs')
    linkSync(join(folder, 'lock-dead'), join(folder, 'lock'))
    await new Promise((resolve) => {
      dead.close(resolve)
    })
    expect(readdirSync(folder)).toEqual(['lock'])
    const outcomes = await Promise.all(Array.from({ length: 20 }, () => lockDirectory(folder)))
    const winners = outcomes.filter(({ kind }) => kind === 'locked')
    expect(winners).toHaveLength(1)
    for (const winner of winners) release(winner)
  })

  test('is kept by an owner whose socket cannot be reached, until that is killed', async () => {
    const folder = newFolder()
    const source = new URL('../../../../core/store/files/directory-lock.ts', import.meta.url)
    const script = `await (await import('${source}')).lockDirectory(process.argv[1])
      console.log('locked'); process.stdin.resume()`
    const owner = spawn(process.execPath, ['--input-type=module', '-e', script, folder])
    onTestFinished(() => void owner.kill('SIGKILL'))
    await once(owner.stdout, 'data')
    // On another machine, the socket looks like one on which nobody listens.
    rmSync(join(folder, 'lock'))
    expect(await lockDirectory(folder)).toEqual({ kind: 'busy', pid: undefined })
    owner.kill('SIGKILL')
    await once(owner, 'exit')
    release(await lockDirectory(folder))
  })

  test('respects a version that has only the socket', async () => {
    const folder = newFolder()
    const old = createServer((socket) => socket.end('77\n')).listen(join(folder, 'lock'))
    onTestFinished(() => void old.close())
    await once(old, 'listening')
    expect(await lockDirectory(folder)).toEqual({ kind: 'busy', pid: 77 })
  })

  test('does not count on a mount that keeps its locks to this machine', () => {
    const mounts = [
      '/dev/vda / ext4 rw 0 0',
      'nas:/a /mnt/my\\040data nfs rw,nolock,local_lock=all 0 0',
      'nas:/b /mnt/my\\040data/b nfs4 rw,local_lock=none 0 0',
    ].join('\n')
    const folders = ['/mnt/my data', '/mnt/my data/a', '/mnt/my data/b/c', '/mnt/my database']
    const options = folders.map((folder) => localLockOption(mounts, folder))
    expect(options).toEqual(['nolock', 'nolock', undefined, undefined])
  })

  test('is held at paths longer than a socket may have', async () => {
    const folder = join(newFolder(), 'x'.repeat(120), 'y'.repeat(120))
    mkdirSync(folder, { recursive: true })
    const lock = await lockDirectory(folder)
    expect(await lockDirectory(folder)).toMatchObject({ kind: 'busy' })
    release(lock)
  })
})
