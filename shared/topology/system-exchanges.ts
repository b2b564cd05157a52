// The exchanges to which a node publishes its log and its events. Each exists only if the settings ask for it.

import type { Config } from '../config/schema.ts'

export const logExchange = 'amq.rabbitmq.log'
export const eventExchange = 'amq.rabbitmq.event'

export interface SystemExchange {
  readonly vhost: string
  readonly name: string
}

export function logExchangeOf(config: Config): SystemExchange | undefined {
  return config['log.exchange'] ? { vhost: config.default_vhost, name: logExchange } : undefined
}

export function eventExchangeOf(config: Config): SystemExchange | undefined {
  if (!config['event_exchange.enabled']) return undefined
  return { vhost: config['event_exchange.vhost'] || config.default_vhost, name: eventExchange }
}

export function systemExchanges(config: Config): SystemExchange[] {
  return [logExchangeOf(config), eventExchangeOf(config)].filter((each) => each !== undefined)
}
