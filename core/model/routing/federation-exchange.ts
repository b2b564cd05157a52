// The exchange type x-federation-upstream, which federation links of Warren and RabbitMQ declare at their
// upstream. It is a fanout exchange that leaves out the messages which the downstream would drop.

import { hopsIn, mayHop, receivedFrom } from '../../../shared/links/hops.ts'
import { fieldOf, integerOf, textOf } from '../../../shared/message/value.ts'
import type { ExchangeType } from './exchange-type.ts'
import { fanoutExchange } from './key-tables.ts'

export const federationExchange: ExchangeType = {
  checkArguments: (args) =>
    integerOf(fieldOf(args, 'x-max-hops')) === undefined
      ? 'Argument x-max-hops missing'
      : undefined,
  checkBinding: fanoutExchange.checkBinding,
  createTable(args) {
    const fanout = fanoutExchange.createTable(args)
    const maxHops = Number(integerOf(fieldOf(args, 'x-max-hops')))
    const downstream = {
      cluster: textOf(fieldOf(args, 'x-downstream-name')),
      vhost: textOf(fieldOf(args, 'x-downstream-vhost')),
    }
    return {
      cacheable: false,
      matchesEveryKey: false,
      add: (binding) => fanout.add(binding),
      remove: (binding) => fanout.remove(binding),
      match(input, out) {
        const headers = input.facts.headers()
        if (headers === undefined || mayHop(hopsIn(headers, receivedFrom), maxHops, downstream)) {
          fanout.match(input, out)
        }
      },
    }
  },
}
