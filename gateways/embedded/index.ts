// The entry of the gateways of the broker for tests (core/embedded/). It opens the listeners, and hands their
// clients to the gateways of the current node.

import type { EmbeddedListeners } from '../../shared/bus/embedded-gateway.ts'
import type { Config } from '../../shared/config/schema.ts'
import { protocolNames } from '../../shared/config/services.ts'
import type { Log } from '../../shared/log.ts'
import type { Listener, OnTransport } from '../host/admission/acceptor.ts'
import { openHttpListeners, openListeners } from '../host/admission/acceptor.ts'
import { planHttp } from '../http-service.ts'
import { planServices } from '../services.ts'
import { LocalClients } from './local-clients.ts'
import { NodeGateways } from './node-gateways.ts'

export async function listen(config: Config, log: Log): Promise<EmbeddedListeners> {
  const listeners: Listener[] = []
  const http = planHttp(config)
  let current: NodeGateways | undefined
  try {
    for (const name of protocolNames) {
      for (const service of planServices([name], config)) {
        const accept: OnTransport = (transport, peer) => {
          if (current === undefined) transport.destroy()
          else current.accept(transport, peer, name, service)
        }
        for (const plan of service.listeners)
          listeners.push(...(await openListeners(plan, log, accept)))
      }
    }
    for (const plan of http.listeners) {
      const opened = await openHttpListeners(plan, log, (request, response) => {
        if (current === undefined) response.writeHead(503).end()
        else current.onRequest(plan.protocol, request, response)
      })
      listeners.push(...opened)
    }
  } catch (error) {
    for (const listener of listeners) listener.close()
    throw error
  }
  const addresses = listeners.map(({ plan, address, port }) => ({
    protocol: plan.protocol,
    address,
    port,
  }))
  const clients = new LocalClients(addresses.map(({ port }) => port))
  return {
    addresses,
    serve: (host) => {
      current = new NodeGateways(host, { addresses, clients, http, log })
      return current
    },
    close: () => {
      clients.close()
      for (const listener of listeners) {
        listener.close()
        listener.closeHttpConnections()
      }
    },
  }
}
