// Client ids of MQTT, and the containers of AMQP 1.0 that want a sole connection. Only one connection
// of a vhost can have a given id. If another one asks for it, the gateway of the first is told to
// close that connection. The id changes its owner when it is closed.

import type { ConnectedClient, ShardEvent } from '../../../shared/bus/control.ts'
import { mapKey } from '../../../shared/text-map.ts'
import type { GatewayEnd, ShardConnection } from '../state/connections.ts'
import type { RecentClientIds } from './recent-client-ids.ts'

/** A connection that has an id, or waits for it. */
interface Applicant {
  readonly connection: ShardConnection
  readonly answer: Answer
}

type Answer = (isTaken: boolean) => void

/**
 * The client ids of all connections. They are kept on the registry's shard, which is told of every
 * connection that ends. The shards of a cluster's other leaders keep those of durable sessions too.
 */
export class ClientIds {
  /** For each vhost and client id: the connection that has the id, then those that wait for it. */
  private readonly queues: Map<string, Applicant[]>
  private readonly idOf: Map<ShardConnection, string>
  private readonly tell: (end: GatewayEnd, event: ShardEvent) => void
  private readonly recent: RecentClientIds

  constructor(tell: (end: GatewayEnd, event: ShardEvent) => void, recent: RecentClientIds) {
    this.recent = recent
    this.queues = new Map()
    this.idOf = new Map()
    this.tell = tell
  }

  /** Gives a client id to a connection that has none. `answer` is called when it has the id, or is closed before. */
  take(connection: ShardConnection, clientId: string, answer: Answer): void {
    const key = keyOf(connection.vhost.id, clientId)
    this.enqueue(connection, key, (isTaken) => {
      if (isTaken) this.recent.onGiven(key)
      answer(isTaken)
    })
  }

  /** Gives the id back to a connection that had it on an earlier link, unless another has had it since. */
  takeBack(connection: ShardConnection, clientId: string): boolean {
    const key = keyOf(connection.vhost.id, clientId)
    if (this.queues.has(key) || this.recent.wasGivenInAbsenceOf(connection.end.name, key))
      return false
    this.enqueue(connection, key, () => undefined)
    return true
  }

  private enqueue(connection: ShardConnection, key: string, answer: Answer): void {
    const queue = this.queues.get(key)
    this.idOf.set(connection, key)
    if (queue === undefined) {
      this.queues.set(key, [{ connection, answer }])
      answer(true)
      return
    }
    // All others in the queue were already told that another connection wants the id.
    const last = queue[queue.length - 1] as Applicant
    queue.push({ connection, answer })
    const { end, id } = last.connection
    this.tell(end, { event: 'clientIdWanted', connection: id })
  }

  /** Gives the id to the connection only if it is free. Returns whether it was. */
  takeIfFree(connection: ShardConnection, clientId: string): boolean {
    if (this.queues.has(keyOf(connection.vhost.id, clientId))) return false
    this.take(connection, clientId, () => undefined)
    return true
  }

  /** Whether another user than that of the connection has the id, or is the last who waits for it. */
  belongsToOther({ user, vhost }: ShardConnection, clientId: string): boolean {
    const last = this.queues.get(keyOf(vhost.id, clientId))?.at(-1)
    return last !== undefined && last.connection.user !== user
  }

  /** A connection of a lost gateway keeps its id until its exclusive queues are deleted, but is not open. */
  isOpen({ clientId, connectionName, vhostId }: ConnectedClient): boolean {
    const holder = this.queues.get(keyOf(vhostId, clientId))?.[0]?.connection
    return holder !== undefined && !holder.end.lost && holder.owner.startsWith(`${connectionName} `)
  }

  /** Frees the client id of a closed connection, and gives it to the next one that waits. */
  release(connection: ShardConnection): void {
    const key = this.idOf.get(connection)
    const queue = key === undefined ? undefined : this.queues.get(key)
    if (key === undefined || queue === undefined) return
    this.idOf.delete(connection)
    const at = queue.findIndex((applicant) => applicant.connection === connection)
    const [leaving] = queue.splice(at, 1)
    if (queue.length === 0) this.queues.delete(key)
    else if (at === 0) queue[0]?.answer(true)
    else leaving?.answer(false)
  }
}

function keyOf(vhostId: number, clientId: string): string {
  return mapKey(`${vhostId} ${clientId}`)
}
