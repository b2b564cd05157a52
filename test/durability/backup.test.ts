// A backup of a running broker has its state at one moment, and a restore takes nothing else for a backup.

import { once } from 'node:events'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { backUp } from '../../core/node/backup/backup.ts'
import { BackupLeases, leaseClient } from '../../core/node/backup/lease.ts'
import type { Manifest } from '../../core/node/backup/manifest.ts'
import { readManifest } from '../../core/node/backup/manifest.ts'
import { restore, verifyBackup } from '../../core/node/backup/restore.ts'
import { connectToOwner } from '../../core/store/files/directory-lock.ts'
import { openDataDirectory } from '../../core/store/files/node-directory.ts'
import { BackupPhase, WritePause } from '../../core/store/files/write-pause.ts'
import { createLog } from '../../shared/log.ts'
import { amqpClient, mqttClient } from '../embedded/test-broker.ts'
import type { Broker } from '../support/broker.ts'
import { externalBroker } from '../support/broker.ts'
import { keptData, killed } from '../support/restarts.ts'
import { runWarren } from '../support/run-warren.ts'
import { eventually } from '../support/wait.ts'

const [data, restored] = [keptData(), keptData()]
const root = mkdtempSync(join(tmpdir(), 'warren-backup-'))
afterAll(() => rmSync(root, { recursive: true }))
const folder = (): string => mkdtempSync(join(root, 'f'))
const amqp = (broker: Broker): string => `amqp://127.0.0.1:${broker.port}`
const mqtt = (broker: Broker): string => `mqtt://127.0.0.1:${broker.portOf('mqtt')}`
const persistent = { persistent: true }

/** `meanwhile` runs after the snapshot, and before the first byte is copied. */
async function backUpTo(
  to: string,
  from: string,
  meanwhile = async (): Promise<void> => {},
): Promise<Manifest> {
  return (await backUp(from, to, { diskLimitBytes: 0, onSnapshot: meanwhile })).manifest
}

describe.skipIf(externalBroker() !== undefined)('a backup of a running broker', () => {
  it('has the state of its moment, though the broker deletes and overwrites all of it during the copy', async () => {
    const broker = await data.start({ settings: ['shards=2'], listen: ['mqtt'] })
    const queues = ['a', 'b', 'c', 'd']
    const { channel, send } = await amqpClient(amqp(broker), ...queues)
    const device = await mqttClient(mqtt(broker))
    await channel.assertQueue('stream', { arguments: { 'x-queue-type': 'stream' } })
    const sendToAll = async (body: string): Promise<void> => {
      for (const queue of [...queues, 'stream']) send(queue, body, persistent)
      await device.publishAsync('state', body, { qos: 1, retain: true })
      await channel.waitForConfirms()
    }
    await sendToAll('first')
    await channel.get('a', { noAck: true })
    await sendToAll('second\0\0')
    const [to, before] = [folder(), Date.now()]
    let after = 0
    const { time } = await backUpTo(to, data.path, async () => {
      after = Date.now()
      await sendToAll('too late')
      await channel.assertQueue('late')
      for (const queue of ['b', 'stream']) await channel.deleteQueue(queue)
      // Four generations of the log, so that its first file would be recycled.
      for (let i = 0; i < 14; i++) {
        channel.sendToQueue('a', Buffer.alloc(8 * 1024 * 1024, 1), persistent)
        await channel.waitForConfirms()
        await channel.purgeQueue('a')
      }
    })
    expect([before <= Date.parse(time), Date.parse(time) <= after]).toEqual([true, true])

    restored.path = folder()
    const outcome = await runWarren(['restore', to, '--data-dir', restored.path])
    expect(outcome).toMatchObject({
      code: 0,
      out: expect.stringContaining(`point in time: ${time}`),
    })
    const again = await restored.start({ listen: ['mqtt'] })
    const client = await amqpClient(amqp(again))
    await client.channel.prefetch(10)
    for (const queue of [...queues, 'stream']) {
      client.send(queue, 'end', persistent)
      const got = await client.consume(queue, {
        arguments: queue === 'stream' ? { 'x-stream-offset': 0 } : {},
      })
      await eventually(`${queue} is read`, () => got.includes('end'))
      expect(got).toEqual(['first', 'second\0\0', 'end'].slice(queue === 'a' ? 1 : 0))
    }
    const reader = await mqttClient(mqtt(again))
    const retained = await new Promise((resolve) =>
      reader.subscribe('state').once('message', (_, body) => resolve(String(body))),
    )
    expect(retained).toBe('second\0\0')
    expect(again.process?.output()).not.toMatch(/\[error\]|cut there/)
    await expect(client.channel.checkQueue('late')).rejects.toThrow('NOT_FOUND')
    await Promise.all([reader.endAsync(), device.endAsync()])
  })

  it('holds confirms back only while it lives, is the only one, and fails if the broker dies', async () => {
    const broker = await data.start()
    const { channel, confirms, consume, send } = await amqpClient(amqp(broker), 'q')
    const got = await consume('q', {})
    const socket = connectToOwner(data.path)
    await leaseClient(socket)('pause')
    send('q', 'a', persistent)
    await eventually('deliveries go on', () => got.length === 1)
    expect(await runWarren(['backup', folder(), '-d', data.path])).toMatchObject({
      code: 1,
      err: 'warren: no backup was made: another backup of this broker is running\n',
    })
    expect(confirms).toEqual([])
    socket.destroy()
    await channel.waitForConfirms()

    const to = folder()
    await expect(backUpTo(to, data.path, () => killed(broker))).rejects.toThrow(
      'the broker has stopped',
    )
    expect(readdirSync(to)).toEqual([])
    const { out } = await runWarren(['backup', to, '-d', data.path])
    expect(out).toMatch(/no broker runs on it\n.* is complete\npoint in time: \d{4}-/)
  })

  it('shares what has not changed with an earlier one, and is whole without it', async () => {
    const broker = await data.start()
    const { channel, send } = await amqpClient(amqp(broker), 'q')
    await channel.assertQueue('stream', {
      arguments: { 'x-queue-type': 'stream', 'x-stream-max-segment-size-bytes': 100_000 },
    })
    const sent: string[] = []
    const sendSome = async (): Promise<void> => {
      for (let i = 0; i < 6; i++) {
        sent.push(`${sent.length}`.padEnd(60_000))
        for (const queue of ['q', 'stream']) send(queue, sent.at(-1) as string, persistent)
        await channel.waitForConfirms()
      }
    }
    const [old, next] = [folder(), folder()]
    await sendSome()
    const { files } = await backUpTo(old, data.path)
    await sendSome()
    expect(await runWarren(['backup', next, '--since', old, '-d', data.path])).toMatchObject({
      code: 0,
      out: expect.stringMatching(/copied \d+ files .*, and kept [1-9]\d* files .* as hard links/),
    })
    const segments = files.filter(({ path }) => /streams.*segment$/.test(path)).slice(0, -1)
    expect(segments.length).toBeGreaterThan(1)
    for (const { path } of segments) expect(statSync(join(next, 'data', path)).nlink).toBe(2)
    verifyBackup(old)
    rmSync(old, { recursive: true })

    restored.path = folder()
    await restore(next, restored.path)
    const client = await amqpClient(amqp(await restored.start()))
    await client.channel.prefetch(100)
    for (const queue of ['q', 'stream']) {
      const got = await client.consume(queue, {
        arguments: queue === 'stream' ? { 'x-stream-offset': 0 } : {},
      })
      await eventually(`${queue} is read`, () => got.length >= sent.length)
      expect(got).toEqual(sent)
    }
  })

  it('that hangs loses its lease, and the threads write again', async () => {
    const directory = await openDataDirectory(folder(), 1, false)
    let pause: WritePause | undefined
    const pauseWriters = (memory: SharedArrayBuffer): number => {
      pause = new WritePause(memory)
      return 2
    }
    const leases = new BackupLeases({ shards: 1, log: createLog(() => {}), pauseWriters }, 1)
    directory.serve?.((client) => void leases.serve(client))
    const socket = connectToOwner(directory.path).resume()
    socket.write('pause\n')
    await once(socket, 'close')
    await eventually('the pause ends', () => pause?.phase() === BackupPhase.over)
    directory.release()
  })
})

describe('a backup since an earlier one', () => {
  const journal = 'metadata/journal'
  const pathsOf = (files: readonly { path: string }[]): string[] => files.map(({ path }) => path)

  async function earlierBackup(old = folder()): Promise<{ source: string; old: string }> {
    const source = folder()
    ;(await openDataDirectory(source, 1, false)).release()
    mkdirSync(join(source, 'metadata'))
    writeFileSync(join(source, journal), 'rows')
    utimesSync(join(source, journal), 1, 1)
    await backUpTo(old, source)
    return { source, old }
  }

  /** Also removes the earlier backup, and checks that the new one has the files of `source`. */
  async function backUpSince(source: string, since: string) {
    const to = folder()
    const { reuse } = await backUp(source, to, { since, diskLimitBytes: 0, onSnapshot: () => {} })
    rmSync(since, { recursive: true })
    expect(pathsOf(verifyBackup(to).files)).toEqual([journal, 'node.json'])
    for (const path of [journal, 'node.json'])
      expect(readFileSync(join(to, 'data', path))).toEqual(readFileSync(join(source, path)))
    return reuse
  }

  it('copies a file that has changed, but has kept its size and time', async () => {
    const { source, old } = await earlierBackup()
    writeFileSync(join(source, journal), 'cows')
    utimesSync(join(source, journal), 1, 1)
    expect(pathsOf((await backUpSince(source, old)).linked)).toEqual(['node.json'])
  })

  it.each([
    ['changed', (file: string) => writeFileSync(file, 'cows')],
    ['longer', (file: string) => writeFileSync(file, 'rows and more')],
    ['missing', rmSync],
    [
      'a symbolic link',
      (file: string) => {
        renameSync(file, `${file}.real`)
        symlinkSync(`${file}.real`, file)
      },
    ],
  ])('does not take over a file that is %s there', async (_, damage) => {
    const { source, old } = await earlierBackup()
    damage(join(old, 'data', journal))
    expect(pathsOf((await backUpSince(source, old)).damaged)).toEqual([journal])
  })

  it('takes from the backup of another broker only what is the same', async () => {
    const [{ source }, { old }] = [await earlierBackup(), await earlierBackup()]
    expect(pathsOf((await backUpSince(source, old)).linked)).toEqual([journal])
  })

  const hasOtherDisk = existsSync('/dev/shm') && statSync('/dev/shm').dev !== statSync(root).dev
  it.runIf(hasOtherDisk)('copies from it if it is on another file system', async () => {
    const elsewhere = mkdtempSync('/dev/shm/warren-backup-')
    onTestFinished(() => rmSync(elsewhere, { recursive: true, force: true }))
    const { source, old } = await earlierBackup(elsewhere)
    expect(pathsOf((await backUpSince(source, old)).duplicated)).toEqual([journal, 'node.json'])
  })

  it('is refused if that was not finished, and so is --with for a single node', async () => {
    const [{ source }, to] = [await earlierBackup(), folder()]
    const run = (option: string) => runWarren(['backup', to, option, folder(), '-d', source])
    expect(await run('--since')).toMatchObject({
      code: 1,
      err: expect.stringContaining('has no backup.json'),
    })
    expect((await run('--with')).err).toContain('is not the data directory of a cluster node')
    expect(readdirSync(to)).toEqual([])
  })
})

describe('a restore', async () => {
  const [source, good] = [folder(), folder()]
  ;(await openDataDirectory(source, 1, false)).release()
  mkdirSync(join(source, 'metadata'))
  for (const name of ['data.mdb', 'journal']) writeFileSync(join(source, 'metadata', name), 'rows')
  await backUpTo(good, source)
  const replace = (text: RegExp, by: string) => (file: string) =>
    writeFileSync(file, readFileSync(file, 'utf8').replace(text, by))

  it.each([
    ['has a wrong checksum', 'data/metadata/journal', replace(/r/, 'c')],
    ['has 0 bytes instead of 4', 'data/metadata/journal', truncateSync],
    ['is missing', 'data/metadata/journal', rmSync],
    ['was not finished', 'backup.json', rmSync],
    ['backup.json is damaged', 'backup.json', truncateSync],
    ['backup.json is damaged', 'backup.json', replace(/metadata/, '../data/metadata')],
    ['has format 99', 'data/node.json', replace(/\d+/, '99')],
  ])('refuses a backup and leaves nothing: %s', async (reason, file, damage) => {
    const [backup, to] = [folder(), folder()]
    cpSync(good, backup, { recursive: true })
    damage(join(backup, file))
    expect(() => verifyBackup(backup)).toThrow(reason)
    await expect(restore(backup, to)).rejects.toThrow(reason)
    expect(readdirSync(to)).toEqual([])
  })

  it('takes a file that another program has left in the data directory', async () => {
    const [from, backup, to] = [folder(), folder(), folder()]
    await restore(good, from)
    writeFileSync(join(from, 'metadata/.DS_Store'), '')
    await backUpTo(backup, from)
    await restore(backup, to)
    expect(existsSync(join(to, 'node.json'))).toBe(true)
  })

  it('overwrites nothing, and neither does a backup', async () => {
    await expect(restore(good, source)).rejects.toThrow('is not empty')
    await expect(backUpTo(good, source)).rejects.toThrow('is not empty')
    expect(verifyBackup(good)).toEqual(readManifest(good))
    expect(existsSync(join(source, 'node.json'))).toBe(true)
  })

  it('gets no backup of a wrong directory, nor one that would raise the disk alarm', async () => {
    await expect(backUpTo(folder(), folder())).rejects.toThrow('is not a data directory')
    await expect(
      backUp(source, folder(), { diskLimitBytes: 1e18, onSnapshot: () => {} }),
    ).rejects.toThrow('MB are needed')
  })
})
