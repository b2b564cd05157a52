// A gateway's subscription gets each message once, whatever number of its filters match.

import { describe, expect, test } from 'vitest'
import { unwrittenBytesMax, writtenWithinMs } from '../../../../core/shard/dispatch/broadcasts.ts'
import { readEntry } from '../../../support/sim-entry.ts'
import type { SimGateway } from '../../../support/sim-node.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { SimChannel, SimConnection } from '../../../support/sim-session.ts'

interface Rig {
  readonly node: SimNode
  readonly got: string[]
  readonly slot: number
  readonly gateway: SimGateway
  ask(
    op: 'bindSubscription' | 'unbindSubscription',
    filter: string,
    exchange?: string,
    subscribers?: number,
  ): void
  publish(key: string, exchange?: string): void
}

function rig(shards: number): Rig {
  const node = new SimNode({ shards })
  const gateway = node.startGateway()
  const publisher = node.startGateway()
  const got: string[] = []
  const slot = gateway.port.consumers.add({
    onDeliver: (link, at) => {
      got.push(readEntry(gateway.port.arena, link.words, at).key)
    },
    onCancelled: () => got.push('cancelled'),
  })
  for (let shard = 0; shard < shards; shard++) {
    gateway.port.notify(shard, { op: 'openSubscription', subscription: slot, vhost: '/' })
  }
  const connection = new SimConnection(publisher.port, 'publisher')
  node.settle()
  const channel = new SimChannel(connection)
  node.settle()
  const ask = (
    op: 'bindSubscription' | 'unbindSubscription',
    filter: string,
    exchange = 'amq.topic',
    subscribers?: number,
  ): void => {
    for (let shard = 0; shard < shards; shard++) {
      gateway.port.request(
        shard,
        { op, subscription: slot, exchange, filter, subscribers },
        { onReply: () => {} },
      )
    }
    node.settle()
  }
  const publish = (key: string, exchange = 'amq.topic'): void => {
    channel.publish(exchange, key, Buffer.from('x'))
    node.settle()
  }
  return { node, got, slot, gateway, ask, publish }
}

describe.each([1, 3])('a subscription, %i shards', (shards) => {
  test('gets what any of its filters matches, once', () => {
    const { ask, publish, got } = rig(shards)
    publish('a.b')
    ask('bindSubscription', 'a/+')
    ask('bindSubscription', '#')
    publish('a.b')
    publish('c')
    expect(got).toEqual(['a.b', 'c'])
    ask('unbindSubscription', '#')
    publish('a.b')
    publish('c')
    expect(got).toEqual(['a.b', 'c', 'a.b'])
  })

  test('bound to an exchange that is not there, or again, changes nothing', () => {
    const { ask, publish, got } = rig(shards)
    ask('bindSubscription', 'a', 'no such exchange')
    ask('bindSubscription', 'a')
    ask('bindSubscription', 'a')
    publish('a')
    ask('unbindSubscription', 'a')
    publish('a')
    expect(got).toEqual(['a'])
  })

  test('goes with its gateway and its vhost', () => {
    const one = rig(shards)
    one.ask('bindSubscription', '#')
    for (const [shard, link] of one.gateway.links.entries()) {
      one.node.shard(shard).loseGateway(link.id)
    }
    one.publish('a')
    const { state } = one.node.shard(0)
    expect([one.got, state.messages.count]).toEqual([[], 0])
    const two = rig(shards)
    two.ask('bindSubscription', '#')
    two.node.admin({ op: 'deleteVhost', name: '/' })
    two.node.settle()
    expect(two.got).toEqual(new Array(shards).fill('cancelled'))
  })
})

describe('a filter with many subscribers', () => {
  /** Four messages are as much as may wait to be written. The gateway writes when `write` is called. */
  function flood() {
    const made = rig(1)
    const { ask, gateway, node } = made
    const answers: (() => void)[] = []
    gateway.port.afterWrites = (answer) => answers.push(answer)
    const body = Buffer.alloc(1000)
    ask('bindSubscription', '#')
    ask('bindSubscription', 'all/+', 'amq.topic', unwrittenBytesMax / 4 / body.length)
    const publishOwn = (...keys: string[]): void => {
      const connection = new SimConnection(gateway.port, keys.join())
      node.settle()
      const channel = new SimChannel(connection)
      node.settle()
      for (const key of keys) channel.publish('amq.topic', key, body)
      node.settle()
    }
    const write = (): void => {
      for (const answer of answers.splice(0)) answer()
      node.settle()
    }
    const keys = [...Array.from({ length: 9 }, (_, i) => `all.${i}`), 'last']
    publishOwn(...keys)
    return { ...made, keys, publishOwn, write }
  }

  test('holds nobody up for a gateway that leaves for the next leader, and sends it no more', () => {
    const { node, gateway, got, keys } = flood()
    const shard = node.shard(0)
    for (const { id } of gateway.links) shard.onGatewayLeaves(id)
    node.settle()
    shard.finish()
    node.settle()
    expect([got, shard.isFinished]).toEqual([keys.slice(0, 4), true])
  })

  test('makes its publisher wait until the gateway has written, and keeps the order', () => {
    const { got, keys, write } = flood()
    expect(got).toEqual(keys.slice(0, 4))
    write()
    expect(got).toEqual(keys.slice(0, 6))
    write()
    write()
    expect(got).toEqual(keys)
  })

  test('holds up the publishers of other gateways too, but not other topics', () => {
    const { got, publish, publishOwn } = flood()
    publish('all.other')
    publishOwn('few')
    expect(got.slice(4)).toEqual(['few'])
  })

  test('lets its publisher go on slowly while the gateway hangs', () => {
    const { got, keys, node } = flood()
    node.pass(writtenWithinMs + 1)
    expect(got).toEqual(keys.slice(0, 6))
  })

  test('lets its publisher go on when the subscribers have left', () => {
    const { ask, got, keys } = flood()
    ask('bindSubscription', 'all/+')
    expect(got).toEqual(keys)
  })
})
