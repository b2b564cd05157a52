// The standby at another site, as the main thread of this node knows it.

import type { StandbyStatus } from '../../shared/standby.ts'
import { lagSeconds } from '../../shared/standby.ts'
import type { Api } from './api.ts'
import type { Json } from './lists/list.ts'
import { nodeName } from './node-name.ts'

/** Undefined unless the node listens for one. */
export async function standbyOf({ host, settings }: Api): Promise<StandbyStatus | undefined> {
  if (settings['standby.listen'] === '') return undefined
  return (await host.askNode(nodeName, { op: 'standby' })).standby
}

/** The fields for the object of this node. */
export async function standbyJson(api: Api): Promise<Json> {
  const standby = await standbyOf(api)
  if (standby === undefined) return {}
  return { standby: { connected: standby.isConnected, lag_seconds: lagSeconds(standby.lagMs) } }
}
