// A journal between a scripted gateway and scripted leaders. Real clients meet it in test/cluster/.

import { ItemReader, ItemWriter, recordOf } from '../../../../core/cluster/failover/bridge-items.ts'
import type { GroupJournal } from '../../../../core/cluster/failover/group-journal.ts'
import { SessionJournal } from '../../../../core/cluster/failover/session-journal.ts'
import type { Succession } from '../../../../core/cluster/failover/succession.ts'
import type { BridgeMeta } from '../../../../shared/bus/bridge-wire.ts'
import { pack, unpack } from '../../../../shared/bus/control.ts'
import { Record } from '../../../../shared/bus/wire.ts'

export interface Item {
  readonly request?: number
  readonly said?: object
  readonly record?: Buffer
  readonly meta?: BridgeMeta
}

export const firstLeader: Succession = {
  epoch: 1,
  previous: 0,
  stoppedCleanly: false,
  lostLinks: { own: 0, previous: 0 },
}

/** Sends in small pieces, so that every item is cut somewhere. */
export function send(
  to: ItemReader,
  type: number,
  { request = 0, said, record, meta }: Item,
): void {
  const writer = new ItemWriter()
  if (meta !== undefined) writer.meta(meta)
  else if (record === undefined) writer.control(0, type, request, pack(said))
  else writer.record(0, record)
  const bytes = Buffer.concat(writer.take())
  for (let at = 0; at < bytes.length; at += 7) to.push(bytes.subarray(at, at + 7))
}

export function itemsOf(writer: ItemWriter): Item[] {
  const items: Item[] = []
  new ItemReader({
    onRecord: (_shard, _type, record) => items.push({ record }),
    onControl: (_shard, _type, request, payload) => items.push({ request, said: unpack(payload) }),
    onMeta: (meta) =>
      meta.meta !== 'alarms' && meta.meta !== 'keepsEntries' && items.push({ meta }),
  }).push(Buffer.concat(writer.take()))
  return items
}

export function withEntry(type: number, fields: number[], body: string): Item {
  return {
    record: Buffer.concat([
      recordOf(type, [...fields, 0, 0, 2, 0, 0, body.length, 0]),
      Buffer.from(`\0\0${body}`),
    ]),
  }
}

export interface Rig {
  readonly journal: GroupJournal & Pick<SessionJournal, 'toGateway'>
  readonly gateway: (item: Item) => void
  readonly leader: (item: Item) => void
  /** The gateway asks, and the leader answers. */
  readonly call: (said: object, answer?: object) => void
  /** Returns what the new leader gets after it has given this answer to each request of the journal. */
  readonly takeOver: (answer?: object, onRequest?: (said: object) => void) => Item[]
  /** What the last leader got before the gateway was allowed to go on. */
  readonly restored: readonly object[]
  /** What the next leader will say of the one before it. */
  readonly succession: { -readonly [Key in keyof Omit<Succession, 'previous'>]: Succession[Key] }
}

/** A journal that knows connection 1 with channel 1. */
export function rig(login: object = {}): Rig {
  const { groups, fromGateway, toGateway } = new SessionJournal({ shards: 1, groups: 1 }, () => {})
  const journal = Object.assign(groups.get(0) as GroupJournal, { toGateway })
  let reader: ItemReader
  const gateway = (item: Item): void => send(fromGateway, Record.control, item)
  const leader = (item: Item): void =>
    send(reader, item.request ? Record.reply : Record.control, item)
  const call = (said: object, answer: object = {}): void => {
    gateway({ request: 9, said })
    leader({ request: 9, said: answer })
  }
  const restored: object[] = []
  const succession = { epoch: 0, stoppedCleanly: false, lostLinks: firstLeader.lostLinks }
  const takeOver = (answer: object = {}, onRequest?: (said: object) => void): Item[] => {
    journal.toLeader.take()
    journal.toGateway.take()
    restored.length = 0
    const previous = succession.epoch++
    reader = journal.attach((path) => path.replace('/leader', '/here'), { ...succession, previous })
    while (journal.isRestoring) {
      for (const item of itemsOf(journal.toLeader)) {
        restored.push(item.said ?? item)
        if (item.request) leader({ ...item, said: answer })
        if (item.said !== undefined) onRequest?.(item.said)
      }
    }
    return itemsOf(journal.toLeader)
  }
  takeOver()
  call({ op: 'openConnection', connection: 1, ...login })
  gateway({ said: { op: 'openChannel', connection: 1, channel: 1 } })
  return { journal, gateway, leader, call, takeOver, restored, succession }
}
