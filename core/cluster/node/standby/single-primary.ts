// A single node as the primary of a standby. It has no feed, so its threads are tapped (replica/tap.ts).

import { randomUUID } from 'node:crypto'
import { appendFile, stat } from 'node:fs/promises'
import { basename, extname, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { BroadcastChannel, setEnvironmentData } from 'node:worker_threads'
import type { Config } from '../../../../shared/config/schema.ts'
import { describeReplacement } from '../../../../shared/standby.ts'
import type { LinkedNode } from '../../../node/supervisor/standby-link.ts'
import { rowsFile } from '../../../store/files/layout.ts'
import type { TableName } from '../../../store/files/thread-storage.ts'
import { tapKey } from '../../../store/files/thread-storage.ts'
import type { BlockId } from '../../../store/format/feed-record.ts'
import { FileOpKind } from '../../replica/file-op.ts'
import { OpRing } from '../../replica/op-ring.ts'
import { recordOf } from '../../replica/row-records.ts'
import type { SnapshotEntry } from '../../replica/snapshot.ts'
import { linkTree, sendFiles } from '../../replica/snapshot.ts'
import type { TableAnswer, TableQuestion, TapStart } from '../../replica/tap.ts'
import { isCopied, tablesChannel } from '../../replica/tap.ts'
import type { Channel } from './channels.ts'
import { listenForStandby } from './connection.ts'
import type { ChangeSource } from './primary.ts'
import { PrimaryEnd, serveChannel } from './primary.ts'
import { emptyScratch, readJson, standbyFile, writeJson } from './standby-folder.ts'
import type { Block, Welcome } from './wire.ts'

/** No backup has this file, so a restored node has another id. */
interface Identity {
  readonly dataId: string
  /** Counts the starts. The ring does not outlive one, nor does it have what recovery changes. */
  readonly epoch: number
}

export class SinglePrimary implements ChangeSource {
  private readonly config: Config
  private readonly folder: string
  private readonly ring: OpRing
  private identity: Identity = { dataId: '', epoch: 0 }
  private lastQuestion = 0

  /** The threads of the node have to be started after this. */
  constructor(config: Config) {
    const bytes = config['standby.buffer']
    this.config = config
    this.folder = resolve(config.data_dir)
    this.ring = OpRing.create(bytes)
    const module = fileURLToPath(
      new URL(`../../replica/replicated-storage${extname(import.meta.url)}`, import.meta.url),
    )
    const start: TapStart = { module, folder: this.folder, memory: this.ring.memory, bytes }
    setEnvironmentData(tapKey, start)
  }

  async start(node: LinkedNode): Promise<PrimaryEnd> {
    const file = standbyFile(this.folder, 'primary.json')
    const { dataId = randomUUID(), epoch = 0 } = readJson<Identity>(file) ?? {}
    this.identity = { dataId, epoch: epoch + 1 }
    writeJson(file, this.identity)
    const scratch = emptyScratch(this.folder)
    const end = new PrimaryEnd(node, this)
    const replacement = await end.replacement()
    if (replacement !== undefined)
      node.log.error(describeReplacement(replacement), { code: 'replaced_by_standby' })
    const address = await listenForStandby(this.config, (channel) =>
      serveChannel(channel, (opening) =>
        opening.purpose === 'copy' ? this.sendCopy(scratch, channel) : end.serve(opening, channel),
      ),
    )
    node.log.info(`a standby may connect to ${address}`)
    return end
  }

  welcome(): Welcome {
    return { dataId: this.identity.dataId, groups: 1 }
  }

  head(): BlockId {
    return { epoch: this.identity.epoch, number: this.ring.head }
  }

  next(_group: number, after: BlockId, { epoch, number }: BlockId): Block | undefined {
    const read = after.epoch === epoch ? this.ring.read(after.number, number) : undefined
    return read && { id: { epoch, number: read.end }, ops: new Uint8Array(read.ops.buffer) }
  }

  /** Nothing is paused for it. Files and tables change while they are read, and the ops from here on make them exact. */
  private sendCopy(scratch: string, channel: Channel): Promise<void> {
    const link = async (to: string): Promise<SnapshotEntry[]> => {
      const entries = await linkTree(this.folder, to, isCopied)
      for (const table of ['metadata', 'keyed'] as const)
        entries.push(await this.writeTable(table, to))
      return entries
    }
    const position = { id: this.head(), seen: [], ops: 0 }
    return sendFiles(
      { position, link, exactAt: () => this.head() },
      scratch,
      channel.send,
      (part) => channel.send(part).then(channel.receive),
    )
  }

  private async writeTable(table: TableName, folder: string): Promise<SnapshotEntry> {
    const file = rowsFile(folder, table)
    let start: Uint8Array | undefined
    do {
      const page = await askTable({ id: ++this.lastQuestion, table, start })
      if (page.failure !== undefined) throw new Error(page.failure)
      await appendFile(file, recordOf(page.rows), { mode: 0o600 })
      start = page.next
    } while (start !== undefined)
    const { size } = await stat(file)
    return { kind: FileOpKind.create, path: basename(file), size, diskBytes: size }
  }
}

function askTable(question: TableQuestion): Promise<TableAnswer> {
  const channel = new BroadcastChannel(tablesChannel)
  return new Promise<TableAnswer>((done) => {
    channel.onmessage = ({ data }) => {
      if ((data as TableAnswer).id === question.id) done(data as TableAnswer)
    }
    channel.postMessage(question)
  }).finally(() => channel.close())
}
