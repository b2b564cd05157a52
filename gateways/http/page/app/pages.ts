// All pages, by their addresses.

import { may, seesLinks } from '../api/access.ts'
import { ChannelPage } from '../pages/channels/channel.tsx'
import { ChannelsPage } from '../pages/channels/list.tsx'
import { ConnectionPage } from '../pages/connections/connection.tsx'
import { ConnectionsPage } from '../pages/connections/list.tsx'
import { DefinitionsPage } from '../pages/definitions/definitions.tsx'
import { ExchangePage } from '../pages/exchanges/exchange.tsx'
import { ExchangesPage } from '../pages/exchanges/list.tsx'
import { FeaturesPage } from '../pages/features/features.tsx'
import { LimitsPage } from '../pages/limits/list.tsx'
import { FederationPage } from '../pages/links/federation.tsx'
import { MqttBridgesPage } from '../pages/links/mqtt-bridges.tsx'
import { ShovelsPage } from '../pages/links/shovels.tsx'
import { MigrationPage } from '../pages/migration/migration.tsx'
import { RetainedMessagePage } from '../pages/mqtt/retained-message.tsx'
import { MqttSessionPage } from '../pages/mqtt/session.tsx'
import { MqttSessionsPage } from '../pages/mqtt/sessions.tsx'
import { RetainedTopicsPage } from '../pages/mqtt/topics.tsx'
import { OverviewPage } from '../pages/overview/overview.tsx'
import { ParametersPage } from '../pages/parameters/list.tsx'
import { PoliciesPage } from '../pages/policies/list.tsx'
import { PolicyPage } from '../pages/policies/policy.tsx'
import { QueuesPage } from '../pages/queues/list.tsx'
import { QueuePage } from '../pages/queues/queue.tsx'
import { TopologyPage } from '../pages/topology/topology.tsx'
import { TracesPage } from '../pages/traces/list.tsx'
import { TracePage } from '../pages/traces/trace.tsx'
import { UsersPage } from '../pages/users/list.tsx'
import { UserPage } from '../pages/users/user.tsx'
import { VhostsPage } from '../pages/vhosts/list.tsx'
import { VhostPage } from '../pages/vhosts/vhost.tsx'
import type { Page } from './page-props.ts'

interface PageRoute {
  /** `queues/:vhost/:name` */
  readonly address: string
  readonly Page: Page
  /** Undefined: everybody. */
  isOpen?(): boolean
}

export const pages: readonly PageRoute[] = [
  { address: '', Page: OverviewPage },
  { address: 'connections', Page: ConnectionsPage },
  { address: 'connections/:name', Page: ConnectionPage },
  { address: 'stream/connections/:vhost/:name', Page: ConnectionPage },
  { address: 'channels', Page: ChannelsPage },
  { address: 'channels/:name', Page: ChannelPage },
  { address: 'exchanges', Page: ExchangesPage },
  { address: 'exchanges/:vhost/:name', Page: ExchangePage },
  { address: 'queues', Page: QueuesPage },
  { address: 'queues/:vhost/:name', Page: QueuePage },
  { address: 'mqtt-sessions', Page: MqttSessionsPage },
  { address: 'mqtt-sessions/:vhost/:name', Page: MqttSessionPage },
  { address: 'mqtt-retained', Page: RetainedTopicsPage },
  { address: 'mqtt-retained/:vhost/:topic', Page: RetainedMessagePage },
  { address: 'topology', Page: TopologyPage },
  { address: 'users', Page: UsersPage, isOpen: isAdministrator },
  { address: 'users/:name', Page: UserPage, isOpen: isAdministrator },
  { address: 'vhosts', Page: VhostsPage, isOpen: isAdministrator },
  { address: 'vhosts/:name', Page: VhostPage, isOpen: isAdministrator },
  { address: 'policies', Page: PoliciesPage },
  { address: 'policies/:vhost/:name', Page: PolicyPage },
  { address: 'traces', Page: TracesPage, isOpen: isAdministrator },
  { address: 'traces/:vhost/:name', Page: TracePage, isOpen: isAdministrator },
  { address: 'limits', Page: LimitsPage },
  { address: 'parameters', Page: ParametersPage, isOpen: () => may('policymaker') },
  { address: 'feature-flags', Page: FeaturesPage },
  { address: 'definitions', Page: DefinitionsPage, isOpen: isAdministrator },
  { address: 'migration', Page: MigrationPage, isOpen: isAdministrator },
  { address: 'shovels', Page: ShovelsPage, isOpen: seesLinks },
  { address: 'federation', Page: FederationPage, isOpen: seesLinks },
  { address: 'mqtt-bridges', Page: MqttBridgesPage, isOpen: seesLinks },
  // RabbitMQ has pages of their own for what is a part of these.
  { address: 'dynamic-shovels', Page: ShovelsPage, isOpen: seesLinks },
  { address: 'dynamic-shovels/:vhost/:name', Page: ShovelsPage, isOpen: seesLinks },
  { address: 'federation-upstreams', Page: FederationPage, isOpen: seesLinks },
  { address: 'federation-upstreams/:vhost/:name', Page: FederationPage, isOpen: seesLinks },
  { address: 'nodes/:name', Page: OverviewPage },
  { address: 'stream/connections', Page: ConnectionsPage },
  { address: 'deprecated-features', Page: FeaturesPage },
  { address: 'cluster-name', Page: ParametersPage, isOpen: isAdministrator },
]

function isAdministrator(): boolean {
  return may('administrator')
}

export interface Place {
  readonly title: string
  /** The first part of the addresses that belong to it. */
  readonly part: string
  /** Places within this one, which leads to the first of them. */
  readonly sections?: readonly Place[]
}

/** The navigation. A place is shown if it has a page that is open to the user. */
export const places: readonly Place[] = [
  { title: 'Overview', part: '' },
  { title: 'Connections', part: 'connections' },
  { title: 'Channels', part: 'channels' },
  { title: 'Exchanges', part: 'exchanges' },
  { title: 'Queues and Streams', part: 'queues' },
  { title: 'Topology', part: 'topology' },
  {
    title: 'MQTT',
    part: '',
    sections: [
      { title: 'MQTT Sessions', part: 'mqtt-sessions' },
      { title: 'Retained Messages', part: 'mqtt-retained' },
    ],
  },
  {
    title: 'Admin',
    part: '',
    sections: [
      { title: 'Users', part: 'users' },
      { title: 'Virtual Hosts', part: 'vhosts' },
      { title: 'Policies', part: 'policies' },
      { title: 'Limits', part: 'limits' },
      { title: 'Shovels', part: 'shovels' },
      { title: 'Federation', part: 'federation' },
      { title: 'MQTT Bridges', part: 'mqtt-bridges' },
      { title: 'Parameters', part: 'parameters' },
      { title: 'Feature Flags', part: 'feature-flags' },
      { title: 'Definitions', part: 'definitions' },
      { title: 'Migration', part: 'migration' },
      { title: 'Tracing', part: 'traces' },
    ],
  },
]

export function openPlaces(): readonly Place[] {
  return places.flatMap((place) => {
    if (place.sections === undefined) return isOpen(place) ? [place] : []
    const sections = place.sections.filter(isOpen)
    const [first] = sections
    return first === undefined ? [] : [{ ...place, part: first.part, sections }]
  })
}

function isOpen({ part }: Place): boolean {
  return findPage(part === '' ? [] : [part]) !== undefined
}

/** The part of the place that an address belongs to: that of its page's first address. */
export function placeOf(parts: readonly string[]): string | undefined {
  const shown = findPage(parts)?.page.Page
  return pages.find((page) => page.Page === shown)?.address.split('/')[0]
}

/** The page at an address, and the names in it. */
export function findPage(
  parts: readonly string[],
): { page: PageRoute; names: Record<string, string> } | undefined {
  for (const page of pages) {
    const names = namesIn(page.address, parts)
    if (names !== undefined && (page.isOpen?.() ?? true)) return { page, names }
  }
  return undefined
}

function namesIn(address: string, parts: readonly string[]): Record<string, string> | undefined {
  const wanted = address === '' ? [] : address.split('/')
  if (wanted.length !== parts.length) return undefined
  const names: Record<string, string> = {}
  for (const [index, part] of parts.entries()) {
    const each = wanted[index] ?? ''
    if (each.startsWith(':')) names[each.slice(1)] = part
    else if (each !== part) return undefined
  }
  return names
}
