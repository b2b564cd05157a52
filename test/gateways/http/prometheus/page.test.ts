// The page of metrics is made from their definitions: `npm run docs` writes it anew.

import { expect, test } from 'vitest'
import {
  channelFamilies,
  connectionFamilies,
  memoryMetrics,
} from '../../../../gateways/http/prometheus/client-metrics.ts'
import type { MetricHead } from '../../../../gateways/http/prometheus/exposition.ts'
import { linkMetrics } from '../../../../gateways/http/prometheus/link-metrics.ts'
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
  queueLatencyFamilies,
  queueTypeMetrics,
  singleQueueFamilies,
  vhostStatus,
} from '../../../../gateways/http/prometheus/metrics.ts'
import { root } from '../../../support/source-tree.ts'

const intro = `# Metrics for Prometheus

Warren serves its metrics on port 15692, to its own machine. \`prometheus.tcp.port = 15692\` or the plugin \`rabbitmq_prometheus\` in \`enabled_plugins\` opens them to everybody, and \`prometheus.authentication.enabled = true\` to users with the tag \`monitoring\`. They have the names that RabbitMQ 4 gives them, so dashboards such as [RabbitMQ-Overview](https://grafana.com/grafana/dashboards/10991) work.

\`\`\`yaml
scrape_configs:
  - job_name: warren
    static_configs: [{ targets: ['localhost:15692'] }]
\`\`\`

| Path | |
|---|---|
| \`/metrics\` | queues and exchanges added up |
| \`/metrics/per-object\` | a value for each queue, exchange, connection and channel, with the labels \`vhost\` and \`queue\`, \`exchange\`, \`connection\` or \`channel\` |
| \`/metrics/detailed?family=queue_coarse_metrics&vhost=%2F\` | only some families, and some virtual hosts. Both parameters can be repeated. Names begin with \`rabbitmq_detailed_\` |
| \`/metrics/memory-breakdown\` | what the memory of the node is used for |

At most 16 reports with a value for each object are under way at a time. For a further request, the address with most reports loses the oldest one that is ready but not yet read. If it has none, the request gets the status 503.

[dashboard.json](dashboard.json) is a dashboard for Grafana that shows what RabbitMQ's lack: what goes wrong, which queues, exchanges and connections matter most, and when the disk will be full. Import it in Grafana under *Dashboards*, *New*, *Import*. It needs the values of single objects: scrape \`/metrics/per-object\` (\`metrics_path\`), or set \`prometheus.return_per_object_metrics = true\`.

The settings are \`prometheus.*\` in [SETTINGS.md](../../../core/config/SETTINGS.md).

**Different from RabbitMQ:** metrics of Erlang are missing. Metrics of channels do not tell exchanges and queues apart, and \`/metrics\` has no sums of what single connections and channels count. What is delivered has the label \`queue_type\`, but not \`protocol\`; deliveries to clients of the stream protocol, and MQTT's with QoS 0, are not counted. The size of streams is not told.
`

function table(metrics: readonly MetricHead[], prefix: string = 'rabbitmq_'): string {
  const rows = metrics.map(({ help, name, type }) => `| \`${prefix}${name}\` | ${type} | ${help} |`)
  return `\n| Metric | Type | |\n|---|---|---|\n${rows.join('\n')}\n`
}

function tables(families: Families<MetricHead>, prefix?: string): string {
  return Object.entries(families)
    .map(([family, metrics]) => `\nFamily \`${family}\`:\n${table(metrics, prefix)}`)
    .join('')
}

test('the page of metrics is up to date', async () => {
  const page = [
    intro,
    '\n## Queues\n',
    tables(queueFamilies),
    '\nOnly in `/metrics/per-object` and `/metrics/detailed`:\n',
    tables(singleQueueFamilies),
    '\n## Exchanges\n',
    tables(exchangeFamilies),
    '\n## Connections, not in `/metrics`\n',
    tables(connectionFamilies),
    '\n## Channels, not in `/metrics`\n',
    tables(channelFamilies),
    '\n## What clients publish, with the label `protocol`\n',
    table([...protocolMetrics, bodySizeMetric]),
    '\n## How long messages take\n',
    `\nAll messages count. While there are more than about 2000 a second in a shard, one of up to 256 deliveries or acknowledgements is timed, chosen by chance, and stands for the others. Publishers that use the stream protocol, and deliveries from streams, are not timed.\n`,
    table(latencyMetrics),
    '\nOf each queue, only in `/metrics/detailed`:\n',
    tables(queueLatencyFamilies),
    '\n## What is delivered, with the label `queue_type`\n',
    table(queueTypeMetrics),
    '\n## Dead messages, with the labels `queue_type` and `dead_letter_strategy`\n',
    table(deathMetrics),
    '\n## Shovels and federation, with the label `status`\n',
    table(linkMetrics),
    '\n## The node\n',
    tables(nodeFamilies),
    tables(churnFamilies),
    '\nHow many things are wrong, with the label `severity` (`critical`, `warning` or `info`):\n',
    table([problemMetric], ''),
    '\n## Memory, only in `/metrics/memory-breakdown`\n',
    table(memoryMetrics),
    '\n## What is declared, only in `/metrics/detailed`\n',
    tables({ vhost_status: [vhostStatus], ...declaredFamilies }, 'rabbitmq_cluster_'),
  ].join('')
  await expect(page).toMatchFileSnapshot(`${root}gateways/http/prometheus/METRICS.md`)
})
