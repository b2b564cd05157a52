// Carries out the methods that a client sends on an open channel. Each handler returns an error if
// the channel (or connection) has to be closed. Answers that need a shard come later.

import { EntryFlag } from '../../../shared/bus/wire.ts'
import type { PeerError } from '../../../shared/errors.ts'
import type { Method } from '../codec/method.ts'
import {
  channelOpenTwice,
  confirmInTx,
  notImplemented,
  notTransactional,
  txInConfirm,
} from '../mapping/refusals.ts'
import { recover, settleDeferred } from './acknowledgement.ts'
import { failMethod } from './ask.ts'
import type { Channel } from './channel.ts'
import { cancel, consume, get } from './consume-methods.ts'
import { setPrefetch } from './prefetch-methods.ts'
import { handleTopologyMethod } from './topology-methods.ts'
import type { Transaction } from './transaction.ts'

/** Carries out a method on an open channel. */
export function handleMethod(channel: Channel, method: Method): void {
  const error = dispatch(channel, method)
  if (error !== undefined) failMethod(channel, method.kind, error)
}

function dispatch(channel: Channel, method: Method): PeerError | undefined {
  switch (method.kind) {
    case 'basic.consume':
      return consume(channel, method)
    case 'basic.cancel':
      return cancel(channel, method)
    // Some clients answer when the broker cancels a consumer, which has ended here by then.
    case 'basic.cancel-ok':
      return undefined
    case 'basic.get':
      return get(channel, method)
    case 'basic.qos':
      return setPrefetch(channel, method)
    case 'basic.recover':
    case 'basic.recover-async':
      return recoverAll(channel, method.requeue, method.kind === 'basic.recover')
    case 'confirm.select':
      return selectConfirms(channel, method.noWait)
    case 'tx.select':
      return selectTransactions(channel)
    case 'tx.commit':
      return commit(channel)
    case 'tx.rollback':
      return rollback(channel)
    case 'channel.flow':
      return setFlow(channel, method.active)
    case 'channel.close':
      closeByClient(channel)
      return undefined
    case 'channel.open':
      return channelOpenTwice()
    case 'access.request':
      channel.client.send(channel.number, { kind: 'access.request-ok', ticket: 1 })
      return undefined
    default:
      return handleTopologyMethod(channel, method)
  }
}

function recoverAll(channel: Channel, requeue: boolean, answer: boolean): PeerError | undefined {
  if (!requeue) return notImplemented('requeue=false')
  recover(channel)
  if (answer) channel.client.send(channel.number, { kind: 'basic.recover-ok' })
  return undefined
}

function selectConfirms(channel: Channel, noWait: boolean): PeerError | undefined {
  if (channel.transaction !== undefined) return confirmInTx()
  if (channel.publishFlags === 0) channel.tally.beforeConfirms = channel.bus.published
  channel.publishFlags = EntryFlag.confirm
  if (noWait) return undefined
  // Messages that were published before and could not be routed are returned before the answer, as
  // in RabbitMQ.
  const { client } = channel
  const answer = client.bus.awaiting(() => {
    if (channel.open) client.send(channel.number, { kind: 'confirm.select-ok' })
  })
  channel.bus.fence(answer)
  return undefined
}

function selectTransactions(channel: Channel): PeerError | undefined {
  if ((channel.publishFlags & EntryFlag.confirm) !== 0) return txInConfirm()
  channel.selectTransactions()
  channel.client.send(channel.number, { kind: 'tx.select-ok' })
  return undefined
}

/** Acknowledgements follow when the messages are safe, so a commit that is cut short loses nothing. */
function commit(channel: Channel): PeerError | undefined {
  const { transaction } = channel
  if (transaction === undefined) return notTransactional()
  if (!transaction.published) settleDeferred(channel, transaction)
  forgetIdsThenCommit(channel, transaction, transaction.hasIds ? transaction.leaving() : [])
  return undefined
}

/** A message that is published again would be dropped as a duplicate while its queue knows the id of the original. */
function forgetIdsThenCommit(
  channel: Channel,
  transaction: Transaction,
  [first, ...others]: ReturnType<Transaction['leaving']>,
): void {
  if (first === undefined) return commitMessages(channel, transaction)
  const [shard, leaving] = first
  const op = { op: 'sync', channel: channel.bus.slot, atOnce: true, leaving } as const
  channel.request(shard, op, (answer) => {
    if (answer.error !== undefined) return failMethod(channel, 'tx.commit', answer.error)
    forgetIdsThenCommit(channel, transaction, others)
  })
}

function commitMessages(channel: Channel, transaction: Transaction): void {
  const { client } = channel
  const answer = (): void => {
    if (channel.open) client.send(channel.number, { kind: 'tx.commit-ok' })
  }
  endTransaction(channel, transaction, 'txCommit', () => {
    const { bus } = channel
    if (transaction.hasDeferred()) {
      settleDeferred(channel, transaction)
      channel.request(bus.link?.shard ?? 0, { op: 'fence', channel: bus.slot }, answer)
    } else client.bus.whenSent(answer)
  })
}

/** A rollback sorts all unacknowledged tags, and one read can hold thousands of rollbacks. */
const quickRollbackTags = 64

/** Reads nothing more until the other clients of the thread have been served. */
function yieldToOthers({ bus, host }: Channel['client']): void {
  bus.port.afterWrites(bus.awaiting(() => host.wakeAt(host.now())))
}

function rollback(channel: Channel): PeerError | undefined {
  const { client, transaction } = channel
  if (transaction === undefined) return notTransactional()
  if (transaction.restore(channel.unacked) > quickRollbackTags) yieldToOthers(client)
  endTransaction(channel, transaction, 'txRollback', () =>
    client.send(channel.number, { kind: 'tx.rollback-ok' }),
  )
  return undefined
}

function endTransaction(
  channel: Channel,
  transaction: Transaction,
  op: 'txCommit' | 'txRollback',
  done: () => void,
): void {
  const { bus } = channel
  transaction.hasIds = false
  if (!transaction.published) return done()
  transaction.published = false
  transaction.publishedBefore = bus.published
  // The messages of the transaction wait on the shard that they were sent to.
  const shard = bus.link?.shard ?? 0
  channel.request(shard, { op, channel: bus.slot }, ({ error }) => {
    if (error !== undefined)
      failMethod(channel, op === 'txCommit' ? 'tx.commit' : 'tx.rollback', error)
    else done()
  })
}

function setFlow(channel: Channel, active: boolean): PeerError | undefined {
  if (!active) return notImplemented('active=false')
  channel.client.send(channel.number, { kind: 'channel.flow-ok', active })
  return undefined
}

// Closes the channel for the client. Confirms and returns of its messages come before the answer.
function closeByClient(channel: Channel): void {
  const { client } = channel
  const answer = client.bus.awaiting(() => {
    client.send(channel.number, { kind: 'channel.close-ok' })
  })
  channel.bus.fence(() => {
    // An earlier publish has closed the channel with an error. The client's close-ok for that is
    // still to come.
    if (!channel.open) answer()
    else {
      channel.close(() => {
        channel.forget()
        answer()
      })
    }
  })
}
