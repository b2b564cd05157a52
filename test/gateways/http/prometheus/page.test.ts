// The page of metrics is made from their definitions: `npm run docs` writes it anew.

import { expect, test } from 'vitest'
import {
  channelFamilies,
  channelSums,
  connectionFamilies,
  memoryMetrics,
} from '../../../../gateways/http/prometheus/client-metrics.ts'
import type { MetricHead } from '../../../../gateways/http/prometheus/exposition.ts'
import { linkMetrics } from '../../../../gateways/http/prometheus/link-metrics.ts'
import {
  clusterMetrics,
  memberMetrics,
} from '../../../../gateways/http/prometheus/member-metrics.ts'
import type { Families } from '../../../../gateways/http/prometheus/metrics.ts'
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
} from '../../../../gateways/http/prometheus/metrics.ts'
import {
  lagFamilies,
  streamErrorMetrics,
} from '../../../../gateways/http/prometheus/stream-metrics.ts'
import { standbyMetrics } from '../../../../shared/standby.ts'
import { root } from '../../../support/source-tree.ts'

const intro = `# Metrics for Prometheus

Warren serves its metrics on port 15692, under the names that RabbitMQ 4 gives them. So the dashboards [RabbitMQ-Overview](https://grafana.com/grafana/dashboards/10991) and [RabbitMQ-Stream](https://grafana.com/grafana/dashboards/14798) work, and the alerts of RabbitMQ's Kubernetes operator.

\`\`\`yaml
scrape_configs:
  - job_name: warren
    static_configs: [{ targets: ['localhost:15692'] }]
\`\`\`

By default, only the broker's own machine can scrape. \`prometheus.tcp.port = 15692\` or \`rabbitmq_prometheus\` in \`enabled_plugins\` opens the port to everybody, and \`prometheus.authentication.enabled = true\` to users with the tag \`monitoring\`. There are [more settings](settings.md).

| Path | |
|---|---|
| \`/metrics\` | queues and exchanges added up |
| \`/metrics/per-object\` | a value for each \`queue\`, \`exchange\`, \`connection\` and \`channel\`, with that label and \`vhost\` |
| \`/metrics/detailed?family=queue_metrics&vhost=%2F\` | only these families and virtual hosts; both can be repeated. \`queue=PATTERN\` chooses queues by a regular expression. Names begin with \`rabbitmq_detailed_\` |
| \`/metrics/memory-breakdown\` | what the memory of the node is used for |

At most 16 reports with a value for each object are under way at a time. A further one replaces an unread one of the address with the most, or gets a 503.

[dashboard.json](../../gateways/http/prometheus/dashboard.json) is a dashboard for Grafana that shows what goes wrong, which objects matter most, and when the disk will be full. For it, scrape \`/metrics/per-object\`, or set \`prometheus.return_per_object_metrics = true\`.

[Some metrics of RabbitMQ are missing](differences.md), above all those of Erlang and Raft.

In the tables below, names that end in \`_total\` are counters. Others are gauges, unless they are marked as histograms.
`

function table(metrics: readonly MetricHead[], prefix = 'rabbitmq_', heading = 'Metric'): string {
  const rows = metrics.map(({ help, name, type }) => {
    const isUsual = type === (name.endsWith('_total') ? 'counter' : 'gauge')
    return `| \`${prefix}${name}\` | ${help}${isUsual ? '' : ` (${type})`} |`
  })
  return `\n| ${heading} | |\n|---|---|\n${rows.join('\n')}\n`
}

function tables(families: Families<MetricHead>, prefix?: string): string {
  return Object.entries(families)
    .map(([family, metrics]) => table(metrics, prefix, `Family \`${family}\``))
    .join('')
}

function gaugesOf(metrics: readonly MetricHead[]): string {
  const gauges = metrics.filter(({ type }) => type === 'gauge')
  return gauges.map(({ name }) => `\`rabbitmq_${name}\``).join(' and ')
}

test('the page of metrics is up to date', async () => {
  const page = [
    intro,
    '\n## Queues\n',
    tables(queueFamilies),
    '\nOnly in `/metrics/per-object` and `/metrics/detailed`:\n',
    tables(singleQueueFamilies),
    table(
      queueInfoFamilies['queue_metrics'] ?? [],
      undefined,
      'With each of the first three families',
    ),
    '\n## Exchanges\n',
    tables(exchangeFamilies),
    '\n## Connections, not in `/metrics`\n',
    tables(connectionFamilies),
    '\n## Channels\n',
    `\n\`/metrics\` has only the counters, ${gaugesOf(channelSums.queues)}, added up over all protocols but that of streams.\n`,
    tables(channelFamilies),
    '\n## What clients publish, with the label `protocol`\n',
    table([...protocolMetrics, bodySizeMetric]),
    '\n## How long messages take\n',
    `\nBeyond about 2000 messages a second in a shard, one random delivery or acknowledgement is timed for up to 256. Publishers that use the stream protocol, and deliveries from streams, are not timed.\n`,
    table(latencyMetrics),
    '\nOf each queue, only in `/metrics/detailed`:\n',
    tables(queueLatencyFamilies),
    '\n## What is delivered, with the label `queue_type`\n',
    `\nConsumers and deliveries of the stream protocol have \`protocol="stream"\` too. Deliveries of MQTT's QoS 0 are not counted.\n`,
    table(queueTypeMetrics),
    '\n## The stream protocol\n',
    '\nThe lag is that of all streams in `/metrics`, and elsewhere that of each stream with consumers.\n',
    tables(lagFamilies),
    table(streamErrorMetrics),
    '\n## Dead messages, with the labels `queue_type` and `dead_letter_strategy`\n',
    table(deathMetrics),
    '\n## Shovels and federation, with the label `status`\n',
    table(linkMetrics),
    '\n## The node\n',
    tables(nodeFamilies),
    tables(churnFamilies),
    '\nHow many things are wrong, with the label `severity` (`critical`, `warning` or `info`):\n',
    table([problemMetric], ''),
    '\n## A cluster\n',
    '\nEvery node reports all of these, as the leader of shard group 0 sees them. Those of nodes have the label `node`.\n',
    table([...clusterMetrics, ...memberMetrics], ''),
    '\n## A standby at another site\n',
    '\nBoth the [standby](../operate/standby.md) and its primary report these.\n',
    table(standbyMetrics, ''),
    '\n## Memory, only in `/metrics/memory-breakdown`\n',
    table(memoryMetrics),
    '\n## What is declared, only in `/metrics/detailed`\n',
    tables({ vhost_status: [vhostStatus], ...declaredFamilies }, 'rabbitmq_cluster_'),
  ].join('')
  await expect(page).toMatchFileSnapshot(`${root}docs/reference/metrics.md`)
})
