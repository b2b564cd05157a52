/** Starts the brokers that the command line names, or finds them running. */

import type { Broker } from '../peers/broker.ts'
import { attachBroker, guestOn } from '../peers/broker.ts'
import { findLavinmq, startLavinmq } from '../peers/lavinmq.ts'
import { findRabbitmq, startRabbitmq } from '../peers/rabbitmq.ts'
import { mainOfBuild, startWarren } from '../peers/warren.ts'
import type { RunnerOptions } from './options.ts'
import type { Progress } from './progress.ts'

/** How the Warren of `--against-build` is called in the report. */
export const otherBuild = 'other build'

/** Warren first, then the peers; each is in `brokers` as soon as it must be stopped. All serve their HTTP APIs. */
export async function startBrokers(
  options: RunnerOptions,
  progress: Progress,
  brokers: Broker[],
): Promise<void> {
  const { attach, peer } = options
  if (attach === undefined) {
    progress.note('starting Warren')
    brokers.push(await startWarren('Warren', options.warrenArgs, undefined, true))
  } else brokers.push(await attachBroker('Warren', guestOn(attach.host, attach.port)))
  if (peer.kind === 'self') {
    const label = `Warren ${peer.args.join(' ')}`
    brokers.push(await startWarren(label, peer.args, undefined, true))
  } else if (peer.kind === 'build') {
    progress.note(`starting the Warren of ${peer.folder}`)
    brokers.push(await startWarren(otherBuild, [], mainOfBuild(peer.folder), true))
  } else if (peer.kind === 'attach') {
    brokers.push(await attachBroker('peer', guestOn(peer.host, peer.port)))
  } else if (peer.kind !== 'none') {
    const lavinmq = peer.kind === 'rabbitmq' ? undefined : findLavinmq(process.env)
    const rabbitmq = peer.kind === 'lavinmq' ? undefined : findRabbitmq(process.env)
    if ((lavinmq ?? rabbitmq) === undefined && peer.kind !== 'auto')
      throw new Error(`${peer.kind} is not installed: --help says where it is looked for`)
    progress.note('starting the peers that are installed')
    if (lavinmq !== undefined) brokers.push(await startLavinmq(lavinmq))
    if (rabbitmq !== undefined) brokers.push(await startRabbitmq(rabbitmq, true))
  }
}
