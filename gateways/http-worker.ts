// The entry of the gateway thread that serves HTTP. It loads none of the other protocols.

import type { Config } from '../shared/config/schema.ts'
import { runGatewayThread } from './gateway-thread.ts'
import { yieldingInFloods } from './host/flood-priority.ts'
import { systemTime } from './host/time-source.ts'
import { planHttp } from './http-service.ts'

runGatewayThread(({ settings }) => ({
  http: yieldingInFloods(planHttp(settings as Config), systemTime),
}))
