// Backups of cluster nodes, on data directories that the tests write themselves.

import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, describe, expect, onTestFinished, test } from 'vitest'
import { backupSource } from '../../../../core/cluster/node/backup.ts'
import { serveSource } from '../../../../core/cluster/node/backup-link.ts'
import { acceptBackups } from '../../../../core/cluster/node/backup-relay.ts'
import { writeIdentity } from '../../../../core/cluster/node/cluster-directory.ts'
import type { ReplicaPosition } from '../../../../core/cluster/replica/checkpoint.ts'
import { writeCheckpoint } from '../../../../core/cluster/replica/checkpoint.ts'
import { recordsOf } from '../../../../core/cluster/replica/row-file.ts'
import type { NodeAddress } from '../../../../core/cluster/rules/member-list.ts'
import { firstList } from '../../../../core/cluster/rules/member-list.ts'
import { backUp } from '../../../../core/node/backup/backup.ts'
import { verifyBackup } from '../../../../core/node/backup/restore.ts'
import type { Source } from '../../../../core/node/backup/source.ts'
import { folderSource } from '../../../../core/node/backup/source.ts'
import { nodeDisk } from '../../../../core/store/files/disk.ts'
import { replicaFiles, replicaFolder, scratchFolder } from '../../../../core/store/files/layout.ts'
import { newFacts, requireLock } from '../../../../core/store/files/node-directory.ts'
import { pause } from '../../../support/wait.ts'

const root = mkdtempSync(join(tmpdir(), 'warren-cluster-backup-'))
afterAll(() => rmSync(root, { recursive: true }))
const folder = (): string => mkdtempSync(join(root, 'f'))

const nodes = [...'abcd'].map((name, at) => ({ name, host: name, port: 1 + at }))
const holders = [
  ['a', 'b', 'c'],
  ['b', 'c', 'd'],
]
const base = { ...newFacts(2), groups: 2 }
const fileOf = (group: number): string => `shard-${group}/segments/1`
const at = (epoch: number, number: number, more: object = {}): ReplicaPosition => ({
  id: { epoch, number },
  seen: [0, 0],
  ops: 0,
  ...more,
})

function put(dataDir: string, group: number, path: string, content: string | Buffer): void {
  const file = join(replicaFiles(replicaFolder(dataDir, group)), path)
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, content)
}

/** A data directory with a replica for each position. The one file of each has the path of the directory. */
function nodeWith(positions: (ReplicaPosition | undefined)[], clusterId = 'ours'): string {
  const [dataDir, facts] = [folder(), { ...base, clusterId }]
  const members = { ...firstList(nodes), holders }
  writeIdentity(dataDir, { own: nodes[0] as NodeAddress, members }, facts)
  for (const [group, all] of positions.entries()) {
    if (all === undefined) continue
    put(dataDir, group, fileOf(group), dataDir)
    if (group === 0) {
      put(dataDir, group, 'node.json', JSON.stringify(facts))
      put(dataDir, group, 'metadata.rows', '')
    }
    writeCheckpoint(nodeDisk, replicaFolder(dataDir, group), { all })
  }
  return dataDir
}

async function backUpFrom([dataDir = '', ...others]: string[], since?: string): Promise<string> {
  const [to, cluster] = [folder(), backupSource(dataDir, others)]
  await backUp(dataDir, to, { cluster, since, diskLimitBytes: 0, onSnapshot: () => {} })
  verifyBackup(to)
  return to
}

/** The data directory from which each group has come. */
async function origins(...dataDirs: string[]): Promise<string[]> {
  const backup = await backUpFrom(dataDirs)
  return [0, 1].map((group) => readFileSync(join(backup, 'data', fileOf(group)), 'utf8'))
}

describe('a backup of stopped nodes', () => {
  test('names a group that they lack, and its holders', async () => {
    await expect(origins(nodeWith([at(2, 1)]))).rejects.toThrow('group 1 (held by b, c, d):')
    await expect(origins(nodeWith([at(0, 0), at(2, 1)]))).rejects.toThrow('group 0 (held by a,')
  })

  test('takes the latest exact replica of each group', async () => {
    const one = nodeWith([at(2, 9), at(3, 5)])
    const two = nodeWith([at(3, 1, { ends: [[2, 9]] }), at(3, 4)])
    const inexact = nodeWith([undefined, at(3, 6, { exactAt: { epoch: 3, number: 7 } })])
    expect(await origins(one, two, inexact)).toEqual([two, one])
    expect(await origins(inexact, two, one)).toEqual([two, one])
  })

  test('takes a replica with a damaged checkpoint only if there is no other', async () => {
    const [damaged, other] = [nodeWith([at(2, 9), at(2, 9)]), nodeWith([at(2, 1)])]
    for (const group of [0, 1])
      writeFileSync(join(replicaFolder(damaged, group), 'checkpoint'), '{')
    expect(await origins(damaged, other)).toEqual([other, damaged])
  })

  test('saves the changes of its own node that later leaders have lost', async () => {
    const diverged = nodeWith([undefined, at(2, 9)])
    const later = nodeWith([at(3, 1), at(3, 1, { ends: [[2, 5]] })])
    expect(await origins(diverged, later)).toEqual([later, diverged])
    expect(await origins(later, diverged)).toEqual([later, later])
  })

  test('refuses directories of different clusters, and one that is in use', async () => {
    const [one, two] = [nodeWith([at(2, 1)]), nodeWith([undefined, at(2, 1)], 'theirs')]
    await expect(origins(one, two)).rejects.toThrow('are of different clusters')
    onTestFinished((await requireLock(two)).release)
    await expect(origins(one, two)).rejects.toThrow(`${two} is in use`)
  })

  test('has the mark of a clean stop only if all groups have it', async () => {
    const dataDir = nodeWith([at(2, 1), at(2, 1)])
    for (const group of [1, 0]) {
      put(dataDir, group, 'clean-stop', '')
      const { files } = verifyBackup(await backUpFrom([dataDir]))
      expect(files.some(({ path }) => path === 'clean-stop')).toBe(group === 0)
    }
  })
})

describe('a backup of a running node', () => {
  /** A node whose leaders have the files of `remote`. Returns its data directory, and their ends of the links. */
  async function runNode(remote: string, change = (source: Source, _group: number) => source) {
    const [dataDir, links] = [nodeWith([]), [] as Socket[]]
    onTestFinished((await requireLock(dataDir)).release)
    mkdirSync(scratchFolder(dataDir))
    await acceptBackups(scratchFolder(dataDir), async (group, socket, onLeader) => {
      await onLeader('b')
      links.push(socket)
      const source = folderSource(replicaFiles(replicaFolder(remote, group)))
      await serveSource(socket, () => change(source, group)).catch(source.close)
    })
    return { dataDir, links }
  }

  test('gets only those files from the leaders that have changed', async () => {
    const remote = nodeWith([at(2, 1), at(2, 1)])
    const large = Buffer.alloc(3_000_000, 'large')
    const rows = (value: Buffer) => Buffer.concat([...recordsOf([{ key: Buffer.of(1), value }])])
    put(remote, 0, 'metadata.rows', rows(large))
    put(remote, 1, fileOf(1), large)
    const { dataDir, links } = await runNode(remote)
    const sent = (): boolean[] => links.splice(0).map((link) => link.bytesWritten > large.length)
    const first = await backUpFrom([dataDir])
    expect(sent()).toEqual([true, true])
    const second = await backUpFrom([dataDir], first)
    expect(sent()).toEqual([false, false])
    expect(readFileSync(join(second, 'data', fileOf(1))).equals(large)).toBe(true)

    const other = Buffer.alloc(large.length, 'other')
    put(remote, 0, 'metadata.rows', rows(other))
    const third = await backUpFrom([dataDir], second)
    expect(sent()).toEqual([true, false])
    expect(readFileSync(join(third, 'data/metadata/data.mdb')).includes(other)).toBe(true)
  })

  test('lets no group go on before all have paused', async () => {
    const steps: string[] = []
    const { dataDir } = await runNode(nodeWith([at(2, 1), at(2, 1)]), (source, group) => ({
      ...source,
      pause: async () => {
        if (group === 1) await pause(50)
        steps.push('pause')
      },
      capture: () => {
        steps.push('capture')
        return source.capture()
      },
    }))
    await backUpFrom([dataDir])
    expect(steps).toEqual(['pause', 'pause', 'capture', 'capture'])
  })

  test('says which leader has failed, or has gone', async () => {
    let fail = (): Promise<void> => Promise.reject(new Error('its disk hangs'))
    const { dataDir, links } = await runNode(nodeWith([at(2, 1), at(2, 1)]), (source, group) =>
      group === 1 ? { ...source, end: () => fail() } : source,
    )
    await expect(backUpFrom([dataDir])).rejects.toThrow('shard group 1: its disk hangs')
    fail = async () => void links.at(-1)?.destroy()
    await expect(backUpFrom([dataDir])).rejects.toThrow('b no longer leads shard group 1')
  })
})
