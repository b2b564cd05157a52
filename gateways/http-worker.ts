// The entry of the gateway thread that serves HTTP. It loads none of the other protocols.

import type { Config } from '../shared/config/schema.ts'
import { runGatewayThread } from './gateway-thread.ts'
import { planHttp } from './http-service.ts'

runGatewayThread(({ settings }) => ({ http: planHttp(settings as Config) }))
