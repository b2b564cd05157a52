// The service `http`: the HTTP API, and the metrics for Prometheus.

import type { Config } from '../shared/config/schema.ts'
import type { HttpService } from './host/http/http-requests.ts'
import { planListeners } from './host/listener-plan.ts'
import { Statistics } from './http/statistics/statistics.ts'

export function planHttp(config: Config): HttpService {
  return {
    listeners: planListeners(config, 'http', [], false),
    start: (host) => {
      const statistics = new Statistics(host)
      const loadMqtt = async () => (await import('./mqtt/operator/state.ts')).openMqttState(host)
      return async () => (await import('./http/index.ts')).createHttpApp(host, statistics, loadMqtt)
    },
  }
}
