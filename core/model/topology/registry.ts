// The registry decides everything that is declared. It reads the topology of shard 0 and changes nothing
// itself. It returns a list of changes, and the caller stores them, applies them on every shard, and answers
// the client.

import type { VhostRecord } from '../../../shared/topology/records.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import {
  addUser,
  addVhost,
  changePassword,
  changeVhost,
  clearPermissions,
  clearTopicPermissions,
  deleteUser,
  deleteVhost,
  setAdditionalPassword,
  setPermissions,
  setTopicPermissions,
  setUserTags,
  traceVhost,
} from './access-decisions.ts'
import { bind, unbind } from './binding-decisions.ts'
import { checkAdministratorStays, checkExpectation } from './conditions.ts'
import type { Decision, QueueStats, RegistryContext, RegistrySettings } from './decision.ts'
import { refused } from './decision.ts'
import { declareExchange, deleteExchange } from './exchange-decisions.ts'
import { authenticate, openConnection, openUserChannel } from './logins.ts'
import {
  clearGlobalParameter,
  clearParameter,
  clearPolicy,
  effectivePolicy,
  listGlobalParameters,
  listParameters,
  listPolicies,
  listUserLimits,
  listVhostLimits,
  setGlobalParameter,
  setParameter,
  setPolicy,
  setUserLimits,
  setVhostLimits,
} from './policy-decisions.ts'
import { alterQueue, noteSorted } from './queue-alteration.ts'
import { setPaused } from './queue-control.ts'
import {
  declareQueue,
  deleteEndedQueue,
  deleteOwnedQueues,
  deleteQueue,
} from './queue-decisions.ts'
import { preconditionFailed, vhostNotFound } from './refusals.ts'
import type { Actor, RegistryOpName, RegistryOpOf, RegistryReplies } from './registry-op.ts'

/** The vhost, user and permissions of a new node, from the configuration. */
export interface InitialAccess {
  readonly vhost: string
  readonly user: string
  readonly password: string
  readonly tags: readonly string[]
  readonly configure: string
  readonly write: string
  readonly read: string
}

export class Registry {
  readonly #context: RegistryContext
  /** By the current decision. */
  #idsTaken = 0

  /** The caller must apply the changes of each decision to `topology` before it asks for the next one. */
  constructor(topology: Topology, settings: RegistrySettings) {
    this.#context = { topology, settings, nextId: () => topology.lastId + ++this.#idsTaken }
  }

  /** A registry with the same settings for another topology. */
  on(topology: Topology): Registry {
    return new Registry(topology, this.#context.settings)
  }

  /**
   * Decides a request. `actor` is the connection that asks; undefined for operators and the node itself.
   * If the first decision was `needsQueueStats`, the caller asks again and gives the `stats`.
   */
  decide<K extends RegistryOpName>(
    op: RegistryOpOf<K>,
    actor: Actor | undefined,
    stats?: QueueStats,
  ): Decision<RegistryReplies[K]> {
    const name: K = op.op
    this.#idsTaken = 0
    const unexpected = checkExpectation(this.#context.topology, op)
    if (unexpected !== undefined) return refused(unexpected)
    const decision = decisions[name](this.#context, op, { actor, stats })
    if (this.#idsTaken > this.#context.topology.idsLeft) return refused(outOfIds)
    if (decision.kind !== 'decided') return decision
    const lockout = checkAdministratorStays(this.#context, op, decision.changes)
    return lockout === undefined ? decision : refused(lockout)
  }

  /**
   * Returns the changes that give a new node its first vhost and user. The caller must apply each one before
   * it takes the next. Throws if the configuration asks for something that is not possible.
   */
  *initialChanges(initial: InitialAccess): Generator<TopologyChange> {
    const { vhost, user, password, tags, configure, write, read } = initial
    yield* changesOf(this.decide({ op: 'addVhost', name: vhost }, undefined))
    yield* changesOf(this.decide({ op: 'addUser', name: user, password, tags }, undefined))
    const permissions = { op: 'setPermissions', user, vhost, configure, write, read } as const
    yield* changesOf(this.decide(permissions, undefined))
  }
}

/** Only while a disk fails, which keeps the registry from going on with the next range of ids. */
const outOfIds = preconditionFailed(
  'no id is free for a new queue, exchange or vhost until the disk works again',
)

/** Who makes a request, and the counts of the queue that it is about, if they were asked for. */
interface Asked {
  readonly actor: Actor | undefined
  readonly stats: QueueStats | undefined
}

type Decide<K extends RegistryOpName> = (
  context: RegistryContext,
  op: RegistryOpOf<K>,
  asked: Asked,
) => Decision<RegistryReplies[K]>

const decisions: { readonly [K in RegistryOpName]: Decide<K> } = {
  authenticate,
  openConnection,
  openUserChannel,
  ownerGone: (context, { owner }) => deleteOwnedQueues(context, owner),
  queueGone: (context, op, { stats }) => deleteEndedQueue(context, op, stats),
  queueSorted: noteSorted,
  exchangeDeclare: inVhost(declareExchange),
  exchangeDelete: inVhost(deleteExchange),
  exchangeBind: inVhost(bind),
  exchangeUnbind: inVhost(unbind),
  queueDeclare: inVhost(declareQueue),
  queueAlter: inVhost(alterQueue),
  queueDelete: inVhost(deleteQueue),
  queueBind: inVhost(bind),
  queueUnbind: inVhost(unbind),
  addVhost,
  changeVhost,
  traceVhost,
  deleteVhost,
  addUser,
  changePassword,
  setAdditionalPassword,
  setUserTags,
  deleteUser,
  setPermissions,
  clearPermissions,
  setTopicPermissions,
  clearTopicPermissions,
  setPolicy,
  clearPolicy,
  listPolicies,
  effectivePolicy,
  setParameter,
  clearParameter,
  listParameters,
  setGlobalParameter,
  clearGlobalParameter,
  listGlobalParameters,
  setVhostLimits,
  setUserLimits,
  listVhostLimits,
  listUserLimits,
  pauseQueue: setPaused,
  resumeQueue: setPaused,
}

/** Whether the registry decides requests with this name. */
export function decides(name: string): boolean {
  return Object.hasOwn(decisions, name)
}

/** Finds the vhost of the connection that asks. It may have been deleted since the connection was opened. */
function inVhost<Op, Reply>(
  decide: (
    context: RegistryContext,
    vhost: VhostRecord,
    op: Op,
    actor: Actor,
    stats: QueueStats | undefined,
  ) => Decision<Reply>,
): (context: RegistryContext, op: Op, asked: Asked) => Decision<Reply> {
  return (context, op, { actor, stats }) => {
    const vhost = actor === undefined ? undefined : context.topology.vhosts.get(actor.vhost)
    if (actor === undefined || vhost === undefined || (actor.vhostId ?? vhost.id) !== vhost.id) {
      return refused(vhostNotFound(actor?.vhost ?? ''))
    }
    return decide(context, vhost, op, actor, stats)
  }
}

function* changesOf(decision: Decision): Generator<TopologyChange> {
  if (decision.kind === 'refused') throw new Error(decision.error.text)
  if (decision.kind === 'decided') yield* decision.changes
}
