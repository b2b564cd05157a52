// Shovels and federation between two Warrens.

import { afterAll, beforeAll, describe } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import type { Pair } from './any-broker.ts'
import { federationOfAnyBroker, ringsOfAnyBroker, shovelsOfAnyBroker } from './any-broker.ts'

let brokers: [Broker, Broker]
const pair: Pair = () => brokers

beforeAll(async () => {
  brokers = await Promise.all([
    startWarren({ listen: ['http'], settings: ['cluster_name=near', 'shards=2'] }),
    startWarren({ listen: ['http'], settings: ['cluster_name=far', 'shards=1'] }),
  ])
})
afterAll(() => Promise.all(brokers.map((broker) => broker.stop())))

describe('shovels', () => {
  shovelsOfAnyBroker(pair)
})

describe('federation', () => {
  federationOfAnyBroker(pair)
  ringsOfAnyBroker(pair)
})
