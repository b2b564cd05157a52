// Brings the MQTT rows of release 7094209 into the form that gateways/mqtt/session/ reads. Release 7c31f837 has left
// them as they were, so any directory or backup may have some, also that of a cluster.
//
//   migration   "mqtt rows"   empty: this is done

import { hash } from 'node:crypto'
import { noBytes } from '../../../shared/bytes/empty.ts'
import { sessionName } from '../../../shared/message/mqtt-session-name.ts'
import { tableKey } from '../metadata/key-value-key.ts'
import type { Migration } from '../metadata/key-value-queue.ts'
import type { KeyValueStore } from '../metadata/key-value-store.ts'
import { RowBatch } from '../metadata/row-batch.ts'

const done = ['migration', Buffer.from('mqtt rows')] as const
const pageBytes = 1024 * 1024
/** The key of a timer begins with its time. */
const timeBytes = 8

/** Only reads the store. Undefined if it is migrated already. */
export function migrateMqttRows(store: KeyValueStore): Migration | undefined {
  if (has(store, ...done)) return undefined
  const batch = new RowBatch()
  moveWills(store, batch)
  indexSharedSubscriptions(store, batch)
  const changesAnswers = !batch.isEmpty()
  batch.put(tableKey(...done), noBytes)
  return { rows: batch.take(), changesAnswers }
}

/** A delayed will was a part of its timer, and now has a row of its own. */
function moveWills(store: KeyValueStore, batch: RowBatch): void {
  for (const [key, value] of rowsWith(store, 'mqtt.due', '"will":{')) {
    const { will, ...timer } = JSON.parse(value.toString())
    const { user, vhost, clientId } = timer
    const vhostId = Number.parseInt(key.toString('latin1', timeBytes), 10)
    const [session, dueAt] = [sessionName(clientId), Number(key.readBigUInt64BE())]
    const willKey = Buffer.from(`${vhostId}\0${session}`)
    // The will of a later connection replaces it.
    if (!has(store, 'mqtt.will', willKey)) {
      const row = { user, vhost, vhostId, clientId, session, will, connectionName: '', dueAt }
      batch.put(tableKey('mqtt.will', willKey), Buffer.from(JSON.stringify(row)))
    }
    batch.put(tableKey('mqtt.due', key), Buffer.from(JSON.stringify(timer)))
  }
}

/** Without the index, the queue of a shared subscription would be deleted while members are away. */
function indexSharedSubscriptions(store: KeyValueStore, batch: RowBatch): void {
  for (const [key, value] of rowsWith(store, 'mqtt.filter', '"name":"$share/')) {
    const [vhostId, session] = key.toString().split('\0')
    const { name } = JSON.parse(value.toString())
    const memberKey = Buffer.from(`${vhostId}\0${hash('sha256', name)}${session}`)
    if (!has(store, 'mqtt.member', memberKey))
      batch.put(tableKey('mqtt.member', memberKey), noBytes)
  }
}

function has(store: KeyValueStore, table: string, key: Buffer): boolean {
  return store.get({ op: 'keyValueGet', table, keys: [key] })[0] !== null
}

/** The rows whose JSON contains `part`. That cannot be a match inside a text, where quotes are escaped. */
function* rowsWith(
  store: KeyValueStore,
  table: string,
  part: string,
): Generator<readonly [key: Buffer, value: Buffer]> {
  const all = { op: 'keyValueScan', table, prefix: noBytes, filter: null } as const
  let after: Buffer | null = null
  do {
    const { rows, next } = store.scan({ ...all, after, bytesMax: pageBytes })
    yield* rows.filter(([, value]) => value.includes(part))
    after = next
  } while (after !== null)
}
