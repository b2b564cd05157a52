// The service `http`: the HTTP API, and the metrics for Prometheus.

import type { Config } from '../shared/config/schema.ts'
import type { HttpService } from './host/http-requests.ts'
import { planListeners } from './host/listener-plan.ts'

export function planHttp(config: Config): HttpService {
  return {
    listeners: planListeners(config, 'http', [], false),
    start: async (host) =>
      (await import('./http/index.ts')).createHttpApp(host, async () =>
        (await import('./mqtt/operator/state.ts')).openMqttState(host),
      ),
  }
}
