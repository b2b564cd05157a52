import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, describe, expect, test, vi } from 'vitest'
import { chooseReplicas } from '../../../../core/cluster/node/backup-replicas.ts'
import { FileOpKind } from '../../../../core/cluster/replica/file-op.ts'
import { Replica } from '../../../../core/cluster/replica/replica.ts'
import { markRequiredFiles } from '../../../../core/cluster/replica/required-files.ts'
import { replicaFiles, replicaFolder } from '../../../../core/store/files/layout.ts'
import { newFolder, removeFolders } from '../../store/store-bench.ts'
import { blockOf, events, fastDisk } from './support.ts'

afterAll(removeFolders)

function openReplica() {
  const [dataDir, onBroken] = [newFolder(), vi.fn()]
  const folder = replicaFolder(dataDir)
  const replica = new Replica(fastDisk, folder, { ...events, onBroken })
  replica.write(
    blockOf(1, [{ kind: FileOpKind.write, path: 'node.json', data: Buffer.from('{}') }]),
  )
  return { dataDir, folder, replica, onBroken }
}

test('a replica that never had files of rows opens without them', () => {
  const { folder, replica } = openReplica()
  replica.close()
  expect(new Replica(fastDisk, folder, events).id.number).toBe(1)
})

describe.each(['metadata.rows', 'keyed.rows', 'node.json'])('a replica that loses %s', (name) => {
  const missing = `${name} is missing (data_missing)`
  function lose() {
    const opened = openReplica()
    const path = join(replicaFiles(opened.folder), name)
    markRequiredFiles(fastDisk, opened.folder)
    rmSync(path)
    return { ...opened, path }
  }

  test('is neither opened nor backed up', () => {
    const { dataDir, folder, replica } = lose()
    replica.close()
    expect(() => new Replica(fastDisk, folder, events)).toThrow(missing)
    expect(() => chooseReplicas([dataDir])).toThrow(missing)
  })

  test('while it is open does not create it anew, and ends its node', () => {
    const { onBroken, path, replica } = lose()
    const block = blockOf(2, [{ kind: FileOpKind.create, path: name }])
    expect(() => replica.write(block)).toThrow(missing)
    replica.sync()
    replica.close()
    expect(String(onBroken.mock.calls[0])).toContain(missing)
    expect(existsSync(path)).toBe(false)
  })
})
