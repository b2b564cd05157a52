// A node of a cluster as the primary of a standby. The node to which the standby has connected passes each channel on to
// the leader of its group, which alone knows that it has all that is confirmed.

import type { Socket } from 'node:net'
import type { Config } from '../../../../shared/config/schema.ts'
import { registryGroup } from '../../../../shared/placement.ts'
import type { LinkedMember } from '../cluster-standby-link.ts'
import { readFrame, writeFrame } from '../frames.ts'
import { BlockHistory } from './block-history.ts'
import type { Channel } from './channels.ts'
import { ask, Channels } from './channels.ts'
import { listenForStandby } from './connection.ts'
import { PrimaryEnd, serveChannel } from './primary.ts'
import type { Opening, PrimaryStatus, Welcome } from './wire.ts'

export class ClusterPrimary {
  readonly history: BlockHistory
  private readonly config: Config
  private end: PrimaryEnd | undefined

  constructor(config: Config) {
    this.config = config
    this.history = new BlockHistory(config['standby.buffer'])
  }

  async start(node: LinkedMember): Promise<Pick<PrimaryEnd, 'status' | 'describe'>> {
    const end = new PrimaryEnd(node, {
      welcome: () => welcomeOf(node),
      head: node.head,
      next: (group, after) => this.history.next(group, after),
    })
    this.end = end
    const address = await listenForStandby(this.config, (channel) =>
      serveChannel(channel, (opening) => passOn(node, opening, channel)),
    )
    node.log.info(`a standby may connect to ${address}`)
    return { status: () => end.status(), describe: () => askLeader(node) }
  }

  /** Serves what another node, or this one, passes on. */
  serve(socket: Socket): boolean {
    const { end } = this
    if (end === undefined) return false
    new Channels(socket, (channel) =>
      serveChannel(channel, (opening) => end.serve(opening, channel)),
    )
    return true
  }
}

function welcomeOf(node: LinkedMember): Welcome {
  const facts = node.facts()
  if (facts === undefined) throw new Error('its cluster has not formed yet')
  return { dataId: facts.clusterId, groups: facts.groups ?? 1 }
}

async function askLeader(node: LinkedMember): Promise<PrimaryStatus> {
  const channels = new Channels(await node.openToLeader(registryGroup, 'standby'))
  return ask<PrimaryStatus>(channels, { purpose: 'status' }).finally(() => channels.close())
}

async function passOn(node: LinkedMember, opening: Opening, channel: Channel): Promise<void> {
  const group = 'group' in opening ? opening.group : registryGroup
  const isCopy = opening.purpose === 'copy'
  const socket = await node.openToLeader(group, isCopy ? 'snapshot' : 'standby')
  const leader: Ends = isCopy
    ? { send: (value) => writeFrame(socket, value), receive: () => readFrame(socket) }
    : new Channels(socket).open(opening)
  await Promise.all([pump(leader, channel), pump(channel, leader)]).finally(() => socket.destroy())
}

type Ends = Pick<Channel, 'send' | 'receive'>

/** It ends only by an error, which has the reason why either side has closed. */
async function pump(from: Ends, to: Ends): Promise<never> {
  for (;;) await to.send(await from.receive())
}
