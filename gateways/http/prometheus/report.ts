// Puts together what Prometheus gets for one request.

import type { IncomingMessage } from 'node:http'
import type { Config } from '../../../shared/config/schema.ts'
import { filterGradually, mapGradually } from '../../../shared/gradual.ts'
import { standbyMetrics } from '../../../shared/standby.ts'
import { clientProtocols } from '../../../shared/statistics/client-protocols.ts'
import { bodySizes, ProtocolColumn } from '../../../shared/statistics/columns.ts'
import type { Latency } from '../../../shared/statistics/latency.ts'
import { latencyBounds } from '../../../shared/statistics/latency.ts'
import { queueKinds } from '../../../shared/statistics/queue-kinds.ts'
import { clusterIdParameter } from '../../../shared/topology/cluster-id.ts'
import type { QueueRecord, VhostRecord } from '../../../shared/topology/records.ts'
import { inTurns, nextTurn } from '../../../shared/turns.ts'
import { warrenVersion } from '../../../shared/version.ts'
import type { Api } from '../api.ts'
import { channelName } from '../clients/connection-json.ts'
import { askedMember } from '../cluster.ts'
import { clusterNameOf } from '../cluster-name.ts'
import { askLinks } from '../link-status.ts'
import { readMemoryParts } from '../node-memory.ts'
import type { NodeStatus } from '../node-status.ts'
import { problemsOf, severities } from '../problems/problems.ts'
import { standbyOf } from '../standby.ts'
import type { CounterValues } from '../statistics/message-stats.ts'
import type { ClientMetric } from './client-metrics.ts'
import {
  channelFamilies,
  channelSums,
  connectionFamilies,
  memoryMetrics,
} from './client-metrics.ts'
import type { MetricHead } from './exposition.ts'
import { Exposition, seriesOf } from './exposition.ts'
import { countByState, linkMetrics } from './link-metrics.ts'
import { clusterMetrics, memberMetrics, unreachableMetric } from './member-metrics.ts'
import type { CounterMetric, Families, QueueMetric } from './metrics.ts'
import {
  bodySizeMetric,
  churnFamilies,
  deathMetrics,
  declaredFamilies,
  exchangeFamilies,
  latencyMetrics,
  nodeFamilies,
  problemMetric,
  protocolMetrics,
  queueFamilies,
  queueInfoFamilies,
  queueLatencyFamilies,
  queueTypeMetrics,
  singleQueueFamilies,
  vhostStatus,
} from './metrics.ts'
import { lagFamilies, streamErrorMetrics } from './stream-metrics.ts'

export type Endpoint = 'aggregated' | 'per-object' | 'detailed' | 'memory-breakdown'

/** The families that are asked for; undefined: all. */
export type FamilyFilter = ReadonlySet<string> | undefined

/** Whose counters a report has. */
interface Counted {
  readonly series: string
  readonly counters: CounterValues
}

const noLabels: string = seriesOf({})
/** Dashboards ask for the limits of `bodySizes` in the form that Prometheus 3 gives to numbers. */
const bucketNames: readonly string[] = bodySizes.map((size) =>
  size < 1e6 ? `${size}.0` : size.toExponential().replace('e+', 'e+0'),
)
/** The limits of latencies that are shown, in seconds: 1, 2.5 and 5 of each power of ten. */
const latencyLimits: readonly (string | undefined)[] = Array.from(latencyBounds, (ms) => {
  const seconds = Number((ms / 1000).toPrecision(3))
  if (!/^(?:1|2\.5|5)e/.test(seconds.toExponential())) return undefined
  return Number.isInteger(seconds) ? `${seconds}.0` : String(seconds)
})
/** The series of each protocol's histogram of sizes. To make them for each request took a tenth of its time. */
const sizeSeries = clientProtocols.map((protocol) => ({
  buckets: [...bucketNames, '+Inf'].map((le) => seriesOf({ protocol, le }, '_bucket')),
  sum: seriesOf({ protocol }, '_sum'),
  count: seriesOf({ protocol }, '_count'),
}))
const queueTypes = ['classic', 'quorum', 'stream'] as const
const streamProtocol = clientProtocols.indexOf('stream')
const streamSeries = seriesOf({ protocol: 'stream', queue_type: 'rabbit_stream_queue' })
const clusterPrefix = 'rabbitmq_cluster_'

export class Report {
  private readonly api: Api
  private readonly text: Exposition
  private readonly endpoint: Endpoint
  /** What the names of most metrics begin with. */
  private readonly prefix: string
  private readonly isWantedQueue: (name: string) => boolean

  constructor(api: Api, endpoint: Endpoint, isWantedQueue = (_name: string): boolean => true) {
    this.isWantedQueue = isWantedQueue
    this.api = api
    this.text = new Exposition()
    this.endpoint = endpoint
    this.prefix = endpoint === 'detailed' ? 'rabbitmq_detailed_' : 'rabbitmq_'
  }

  finish(): Buffer {
    return this.text.finish()
  }

  /** What queues and exchanges have counted, added up. */
  writeSums(): void {
    const { statistics } = this.api
    const queues = { series: noLabels, counters: statistics.allQueues() }
    const exchanges = { series: noLabels, counters: statistics.allExchanges() }
    this.writeCounters(pick(queueFamilies, undefined), () => [queues])
    this.writeCounters(pick(exchangeFamilies, undefined), () => [exchanges])
    this.writeCounters(channelSums.queues, () => [queues])
    this.writeCounters(channelSums.exchanges, () => [exchanges])
  }

  /** What each queue and exchange has counted. Others are served while it is written. */
  async writeObjects(vhosts: readonly VhostRecord[], families: FamilyFilter): Promise<void> {
    const { catalog, statistics } = this.api
    const counted = pick(queueFamilies, families)
    const single = pick(singleQueueFamilies, families)
    if (counted.length + single.length > 0) {
      const all = await this.queuesIn(vhosts)
      const queues = await inTurns(
        mapGradually(all, (queue) => ({
          series: seriesOf({ vhost: queue.vhost.name, queue: queue.name }),
          counters: statistics.queueCounters(queue),
        })),
      )
      for (const metric of counted) {
        this.writeCounters([metric], () => queues)
        await nextTurn()
      }
      for (const metric of single) {
        this.writeValues([metric], queues)
        await nextTurn()
      }
      for (const metric of pick(queueInfoFamilies, families)) {
        this.begin(metric)
        await inTurns(mapGradually(all, (queue) => this.text.sample(infoOf(queue), 1)))
      }
    }
    const ofExchanges = pick(exchangeFamilies, families)
    if (ofExchanges.length === 0) return
    const all = vhosts.flatMap((vhost) => catalog.inOrder(vhost.exchanges))
    const exchanges = await inTurns(
      mapGradually(all, (exchange) => ({
        series: seriesOf({ vhost: exchange.vhost.name, exchange: exchange.name }),
        counters: statistics.exchangeCounters(exchange),
      })),
    )
    for (const metric of ofExchanges) {
      this.writeCounters([metric], () => exchanges)
      await nextTurn()
    }
  }

  private queuesIn(vhosts: readonly VhostRecord[]): Promise<readonly QueueRecord[]> {
    const all = vhosts.flatMap((vhost) => this.api.catalog.inOrder(vhost.queues))
    return inTurns(filterGradually(all, ({ name }) => this.isWantedQueue(name)))
  }

  /** How far the consumers of the stream protocol lag. The gateways are asked only if there are some. */
  async writeLags(vhosts: readonly VhostRecord[], families: FamilyFilter): Promise<void> {
    const { clients, statistics } = this.api
    const count = statistics.protocolCounters(streamProtocol).value(ProtocolColumn.subscriptions)
    const names = new Set(vhosts.map(({ name }) => name))
    const isSum = this.endpoint === 'aggregated'
    for (const metric of pick(lagFamilies, families)) {
      const lags = new Map(isSum ? [[noLabels, 0]] : [])
      for (const { lag, stream, vhost } of count > 0
        ? await clients.read('subscription', {})
        : []) {
        if (!names.has(vhost) || !this.isWantedQueue(stream)) continue
        const series = isSum ? noLabels : seriesOf({ vhost, queue: stream })
        lags.set(series, Math.max(lag, lags.get(series) ?? 0))
      }
      this.begin(metric)
      for (const [series, lag] of lags) this.text.sample(series, lag)
    }
  }

  /** What each connection and channel has. All gateways are asked, but only if such a family is wanted. */
  async writeClients(vhosts: readonly VhostRecord[], families: FamilyFilter): Promise<void> {
    const names = new Set(vhosts.map(({ name }) => name))
    const isWanted = ({ vhost }: { readonly vhost: string }): boolean => names.has(vhost)
    const { clients } = this.api
    const ofConnections = pick(connectionFamilies, families)
    if (ofConnections.length > 0) {
      const connections = (await clients.read('connection', {})).filter(isWanted)
      this.writeEach(ofConnections, connections, ({ name, user, vhost }) =>
        seriesOf({ vhost, user, connection: name }),
      )
    }
    const ofChannels = pick(channelFamilies, families)
    if (ofChannels.length > 0) {
      const channels = (await clients.read('channel', {})).filter(isWanted)
      this.writeEach(ofChannels, channels, (channel) => {
        const { connection, user, vhost } = channel
        return seriesOf({ vhost, user, connection, channel: channelName(channel) })
      })
    }
  }

  private writeEach<T>(
    metrics: readonly ClientMetric<T>[],
    items: readonly T[],
    labelsOf: (item: T) => string,
  ): void {
    const series = items.map(labelsOf)
    for (const metric of metrics) {
      this.begin(metric)
      for (const [index, item] of items.entries()) {
        this.text.sample(series[index] as string, metric.read(item))
      }
    }
  }

  /** How many problems there are, by severity. */
  async writeProblems(): Promise<void> {
    const problems = await problemsOf(this.api).find()
    this.begin(problemMetric, '')
    for (const severity of severities) {
      const count = problems.filter((problem) => problem.severity === severity).length
      this.text.sample(seriesOf({ severity }), count)
    }
  }

  async writeStandby(): Promise<void> {
    const standby = await standbyOf(this.api)
    if (standby === undefined) return
    for (const metric of standbyMetrics) {
      this.begin(metric, '')
      this.text.sample(noLabels, metric.read(standby))
    }
  }

  /** What the memory of the node is used for. */
  writeMemory(): void {
    const parts = readMemoryParts(this.api.host)
    for (const metric of memoryMetrics) {
      this.begin(metric)
      this.text.sample(noLabels, parts[metric.part])
    }
  }

  writeNode(status: NodeStatus, families: FamilyFilter): void {
    const { node } = this.api.statistics
    this.writeCounters(pick(churnFamilies, families), () => [{ series: noLabels, counters: node }])
    for (const metric of pick(nodeFamilies, families)) {
      const value = metric.read(status, this.api)
      if (value === undefined) continue
      this.begin(metric)
      this.text.sample(noLabels, value)
    }
  }

  async writeLinks(): Promise<void> {
    const links = await askLinks(this.api.host, { links: 'all' })
    for (const metric of linkMetrics) {
      const counts = countByState(links.filter(metric.counts))
      if (counts.size > 0) this.begin(metric)
      for (const [status, count] of counts) this.text.sample(seriesOf({ status }), count)
    }
  }

  /** What clients do, by protocol and by type of queue. */
  writeTraffic(): void {
    const { statistics } = this.api
    const protocols = clientProtocols.map((protocol, index) => ({
      series: seriesOf({ protocol }),
      counters: statistics.protocolCounters(index),
    }))
    this.writeCounters(protocolMetrics, () => protocols)
    this.begin(bodySizeMetric)
    this.writeSizes()
    const kinds = queueKinds.map(({ deadLetters, type }, index) => ({
      type,
      series: seriesOf({ queue_type: `rabbit_${type}_queue`, dead_letter_strategy: deadLetters }),
      counters: statistics.kindCounters(index),
    }))
    const types = queueTypes.map((type): Counted => {
      const ofType = kinds.filter((kind) => kind.type === type)
      return {
        series: seriesOf({ queue_type: `rabbit_${type}_queue` }),
        counters: {
          value: (column) => ofType.reduce((sum, { counters }) => sum + counters.value(column), 0),
        },
      }
    })
    const ofStreams = protocols[streamProtocol] as Counted
    for (const metric of queueTypeMetrics) {
      this.writeCounters([metric], () => types)
      if (metric.streamColumn !== undefined)
        this.text.sample(streamSeries, ofStreams.counters.value(metric.streamColumn))
    }
    this.writeCounters(streamErrorMetrics, () => [ofStreams])
    this.writeCounters(deathMetrics, () => kinds.filter(({ type }) => type !== 'stream'))
  }

  private writeSizes(): void {
    for (const [index, series] of sizeSeries.entries()) {
      const counters = this.api.statistics.protocolCounters(index)
      let count = 0
      for (const [i, bucket] of series.buckets.entries()) {
        count += counters.value(ProtocolColumn.sizes + i)
        this.text.sample(bucket, count)
      }
      this.text.sample(series.sum, counters.value(ProtocolColumn.bytes))
      this.text.sample(series.count, count)
    }
  }

  /** How long messages take, in the whole node. */
  writeLatencies(): void {
    for (const metric of latencyMetrics) {
      this.begin(metric)
      this.writeLatency({}, this.api.statistics.latencies.histogram(metric.latency))
    }
  }

  /** The same for each queue that has had messages. */
  writeQueueLatencies(vhosts: readonly VhostRecord[], families: ReadonlySet<string>): void {
    const { catalog, statistics } = this.api
    for (const metric of pick(queueLatencyFamilies, families)) {
      this.begin(metric)
      const byShard = statistics.latencies.histogramsOfQueues(metric.latency)
      for (const vhost of vhosts) {
        for (const { id, name, shard } of catalog.inOrder(vhost.queues)) {
          const found = byShard[shard]?.get(id)
          if (found !== undefined && this.isWantedQueue(name))
            this.writeLatency({ vhost: vhost.name, queue: name }, found)
        }
      }
    }
  }

  private writeLatency(
    labels: Readonly<Record<string, string>>,
    { buckets, count, sum }: Latency,
  ): void {
    let within = 0
    for (const [i, inside] of buckets.entries()) {
      within += inside
      const le = latencyLimits[i]
      if (le !== undefined) this.text.sample(seriesOf({ ...labels, le }, '_bucket'), within)
    }
    this.text.sample(seriesOf({ ...labels, le: '+Inf' }, '_bucket'), count)
    this.text.sample(seriesOf(labels, '_sum'), sum / 1000)
    this.text.sample(seriesOf(labels, '_count'), count)
  }

  /** What is declared, whether it is used or not. */
  writeDeclared(vhosts: readonly VhostRecord[], families: ReadonlySet<string>): void {
    if (families.has(vhostStatus.name)) {
      this.begin(vhostStatus, clusterPrefix)
      for (const { name } of vhosts) this.text.sample(seriesOf({ vhost: name }), 1)
    }
    for (const metric of pick(declaredFamilies, families)) {
      this.begin(metric, clusterPrefix)
      for (const vhost of vhosts) {
        for (const exchange of this.api.catalog.inOrder(vhost.exchanges)) {
          const { name, type } = exchange
          const series = seriesOf({ vhost: vhost.name, exchange: name, type })
          this.text.sample(series, metric.read(exchange))
        }
      }
    }
  }

  /** The nodes of a cluster. A single node only tells that it misses nobody. */
  writeMembers(): void {
    const { members } = this.api.host
    this.begin(unreachableMetric, 'rabbitmq_')
    this.text.sample(seriesOf({}), members.filter(({ role }) => role === 'down').length)
    if (members.length === 0) return
    for (const metric of clusterMetrics) {
      this.begin(metric, '')
      this.text.sample(seriesOf({}), Number(metric.read(members)))
    }
    for (const metric of memberMetrics) {
      this.begin(metric, '')
      for (const member of members) {
        const value = metric.read(member)
        if (value !== undefined) this.text.sample(seriesOf({ node: member.name }), Number(value))
      }
    }
  }

  /** Who answers. Dashboards join this with the other metrics. */
  writeIdentity(request: IncomingMessage): void {
    const config = this.api.host.settings as Config
    const asked = askedMember(this.api.host, request)
    this.writeInfo('build_info', 'Versions', {
      rabbitmq_version: config['product.version'],
      product_name: 'Warren',
      product_version: asked?.process?.version ?? warrenVersion,
      nodejs_version: process.versions.node,
    })
    this.writeInfo('identity_info', 'Names of the node and its cluster', {
      rabbitmq_node: asked?.name ?? config.cluster_name,
      rabbitmq_cluster: clusterNameOf(this.api),
      rabbitmq_cluster_permanent_id: String(
        this.api.topology.globalParameters.get(clusterIdParameter) ?? '',
      ),
      rabbitmq_endpoint: this.endpoint,
    })
  }

  /** A metric whose labels are what it tells. */
  private writeInfo(name: string, help: string, labels: Readonly<Record<string, string>>): void {
    this.begin({ name, type: 'gauge', help }, 'rabbitmq_')
    this.text.sample(seriesOf(labels), 1)
  }

  private writeCounters(metrics: readonly CounterMetric[], list: () => readonly Counted[]): void {
    if (metrics.length === 0) return
    const all = list()
    for (const metric of metrics) {
      this.begin(metric)
      for (const { counters, series } of all) this.text.sample(series, addUp(metric, counters))
    }
  }

  private writeValues(metrics: readonly QueueMetric[], queues: readonly Counted[]): void {
    for (const metric of metrics) {
      this.begin(metric)
      for (const { counters, series } of queues) {
        const value = metric.read(counters, this.api.statistics)
        if (value !== undefined) this.text.sample(series, value)
      }
    }
  }

  private begin(metric: MetricHead, prefix: string = this.prefix): void {
    this.text.begin({ ...metric, name: prefix + metric.name })
  }
}

// HOT: once per queue and metric
function addUp({ columns }: CounterMetric, counters: CounterValues): number {
  let value = 0
  for (let i = 0; i < columns.length; i++) value += counters.value(columns[i] as number)
  return value
}

/** The node that reports a queue speaks for its leader. */
function infoOf({ name, type, vhost }: QueueRecord): string {
  const labels = { vhost: vhost.name, queue: name, queue_type: `rabbit_${type}_queue` }
  return seriesOf({ ...labels, membership: 'leader' })
}

/** A metric that is in several of the families comes once. */
function pick<T>(families: Families<T>, wanted: FamilyFilter): readonly T[] {
  const picked = Object.entries(families).filter(([name]) => wanted?.has(name) ?? true)
  return [...new Set(picked.flatMap(([, metrics]) => metrics))]
}
