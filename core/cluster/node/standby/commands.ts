// What the command line loads for a standby at another site, for its primary, and for `warren standby`.

import { resolve } from 'node:path'
import type { Config } from '../../../../shared/config/schema.ts'
import { describeLeftBehind, describeReplacement, lagSeconds } from '../../../../shared/standby.ts'
import type { LoadedConfig } from '../../../node/config/load.ts'
import { writeError } from '../../../node/logging/log-output.ts'
import type { LinkedNode, StandbyLink } from '../../../node/supervisor/standby-link.ts'
import type { ClusterStandbyLink, LinkedMember } from '../cluster-standby-link.ts'
import { ClusterPrimary } from './cluster-primary.ts'
import type { ControlAnswer, ControlRequest } from './control-socket.ts'
import { askControl, serveControl } from './control-socket.ts'
import { stopOldPrimary } from './old-primary.ts'
import type { PrimaryEnd } from './primary.ts'
import { removeReplicas } from './promotion.ts'
import { SinglePrimary } from './single-primary.ts'
import { readState } from './standby-folder.ts'
import { runStandby } from './standby-node.ts'

type Described = Pick<PrimaryEnd, 'status' | 'describe'>

export const standbyCommands: {
  readonly awaitPromotion: typeof awaitPromotion
  readonly linkOfSingleNode: typeof linkOfSingleNode
  readonly linkOfMember: typeof linkOfMember
  readonly ask: (config: Config, request: ControlRequest) => Promise<ControlAnswer>
} = {
  awaitPromotion,
  linkOfSingleNode,
  linkOfMember,
  ask: (config, request) => askControl(resolve(config.data_dir), request),
}

/** Runs the node as a standby for as long as it is one. If it cannot start, the process ends. */
async function awaitPromotion(loaded: LoadedConfig, onStandby: () => void): Promise<void> {
  const dataDir = resolve(loaded.config.data_dir)
  try {
    const state = readState(dataDir)
    if (state === undefined ? loaded.config['standby.primary'] === '' : state.promotion?.isDone)
      return
    onStandby()
    await runStandby(loaded, dataDir)
  } catch (error) {
    writeError(`warren: ${(error as Error).message}\n`)
    process.exit(1)
  }
}

function linkOfSingleNode(config: Config): StandbyLink {
  return linkWith(config, config['standby.listen'] === '' ? undefined : new SinglePrimary(config))
}

function linkOfMember(config: Config): ClusterStandbyLink {
  const primary = config['standby.listen'] === '' ? undefined : new ClusterPrimary(config)
  return {
    ...linkWith<LinkedMember>(config, primary),
    onBlock: (group, before, block) => primary?.history.add(group, before, block),
    serve: (socket) => primary?.serve(socket) === true,
  }
}

function linkWith<Node extends LinkedNode>(
  config: Config,
  primary: { start(node: Node): Promise<Described> } | undefined,
): StandbyLink<Node> {
  const dataDir = resolve(config.data_dir)
  let end: Described | undefined
  const start = async (node: Node): Promise<void> => {
    end = await primary?.start(node)
    await serveControl(dataDir, async ({ op }) => {
      if (op === 'promote') throw new Error('this node is no standby: it serves already')
      return describe(dataDir, end)
    })
    removeReplicas(dataDir)
    void stopOldPrimary(config, dataDir, node.log)
  }
  return {
    start: (node) =>
      start(node).catch(({ message }: Error) => {
        throw new Error(`a standby cannot be served: ${message}`)
      }),
    status: () => end?.status(),
  }
}

async function describe(dataDir: string, end: Described | undefined): Promise<ControlAnswer> {
  const lines: string[] = []
  const facts: Record<string, unknown> = { role: 'primary' }
  const { promotion, left } = readState(dataDir) ?? {}
  if (promotion !== undefined) {
    const [at, lag] = [new Date(promotion.at).toISOString(), lagSeconds(promotion.lagMs)]
    lines.push(
      `This node was a standby until ${at}, when it was promoted ${lag} s behind.`,
      left === undefined
        ? 'It has not reached the old primary since.'
        : `The old primary takes no more publishes. ${describeLeftBehind(left)}`,
    )
    facts['promoted'] = { at, lag_seconds: lag, left_on_old_primary: left ?? null }
  }
  if (end === undefined) return { lines, facts }
  const { standby, replacement } = await end.describe()
  if (replacement !== undefined) {
    lines.push(describeReplacement(replacement))
    return { lines, facts: { ...facts, role: 'replaced', ...replacement } }
  }
  const lag = lagSeconds(standby.lagMs)
  lines.push(
    `This node is a primary, and its standby is ${standby.isConnected ? '' : 'not '}connected.`,
    lag === null ? 'It knows of no complete copy there.' : `The lag is ${lag} s.`,
  )
  return { lines, facts: { ...facts, connected: standby.isConnected, lag_seconds: lag } }
}
