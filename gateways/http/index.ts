// The HTTP API and the metrics for Prometheus, as a gateway starts them.

import type { HttpApp, HttpHost } from '../host/http/http-app.ts'
import type { MqttState } from '../host/mqtt-state.ts'
import { Api } from './api.ts'
import { Catalog } from './catalog.ts'
import { createMetricsServer } from './prometheus/server.ts'
import type { ServerSettings } from './server.ts'
import { createServer } from './server.ts'
import type { Statistics } from './statistics/statistics.ts'

export async function createHttpApp(
  host: HttpHost,
  statistics: Statistics,
  loadMqtt: () => Promise<MqttState>,
): Promise<HttpApp> {
  const catalog = new Catalog(host.port, () => host.flushSoon())
  const api = new Api(host, catalog, statistics, loadMqtt)
  const server = await createServer(api, host.settings as ServerSettings)
  const metrics = await createMetricsServer(api)
  return {
    handle: (protocol, request, response) => {
      const isForMetrics = protocol === 'http/prometheus' || protocol === 'https/prometheus'
      const { routing } = isForMetrics ? metrics : server
      routing(request, response)
    },
    close: () => {
      statistics.close()
      api.clientHistories.close()
      void server.close()
      void metrics.close()
    },
  }
}
