/** Starts the brokers that the command line names, or finds them running. */

import type { Broker } from '../peers/broker.ts'
import { attachBroker, guestOn } from '../peers/broker.ts'
import { startLavinmq } from '../peers/lavinmq.ts'
import { findRabbitmq, startRabbitmq } from '../peers/rabbitmq.ts'
import { mainOfBuild, startWarren } from '../peers/warren.ts'
import type { RunnerOptions } from './options.ts'
import type { Progress } from './progress.ts'

/** How the Warren of `--against-build` is called in the report. */
export const otherBuild = 'other build'

/**
 * Warren first, then the peer; each is in `brokers` as soon as it must be stopped. With `http`, those
 * that are started serve their HTTP APIs, too.
 */
export async function startBrokers(
  options: RunnerOptions,
  progress: Progress,
  brokers: Broker[],
  http = false,
): Promise<void> {
  const { attach, peer } = options
  const what = http ? ' with its HTTP API' : ''
  if (attach === undefined) {
    progress.note(`starting Warren${what}`)
    brokers.push(await startWarren('Warren', options.warrenArgs, undefined, http))
  } else brokers.push(await attachBroker('Warren', guestOn(attach.host, attach.port)))
  if (peer.kind === 'self') {
    const label = `Warren ${peer.args.join(' ')}`
    brokers.push(await startWarren(label, peer.args, undefined, http))
  } else if (peer.kind === 'build') {
    progress.note(`starting the Warren of ${peer.folder}${what}`)
    brokers.push(await startWarren(otherBuild, [], mainOfBuild(peer.folder), http))
  } else if (peer.kind === 'attach') {
    brokers.push(await attachBroker('peer', guestOn(peer.host, peer.port)))
  } else if (peer.kind === 'lavinmq') {
    progress.note('starting LavinMQ')
    brokers.push(await startLavinmq())
  } else if (peer.kind === 'auto') {
    const installation = findRabbitmq(process.env)
    if (installation === undefined) {
      progress.note('no RabbitMQ found: Warren runs alone (--help says how to name a peer)')
      return
    }
    progress.note(`starting RabbitMQ${what}`)
    brokers.push(await startRabbitmq(installation, http))
  }
}
