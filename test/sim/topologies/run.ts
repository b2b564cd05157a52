// Plays a scenario on a simulated node and holds what its clients see against the model.

import { check } from '../violation.ts'
import { BrokerModel } from './broker-model.ts'
import { Clients } from './clients.ts'
import { describeCopy } from './messages.ts'
import type { Action, Scenario } from './scenario.ts'

/** Longer than messages live here, and than brokers wait before they try a dead letter again. */
const longMs = 1_000_000

/** What is due now happens with the next tick of the clock. */
const tickMs = 1

interface Forecast {
  /** Things that happen at the same time are taken in one order, and in the opposite one. */
  readonly models: readonly [BrokerModel, BrokerModel]
  /** What clients are told. */
  readonly lines: readonly string[]
  /** Dead letters are to be tried again, some time later. */
  readonly isRetried: boolean
}

/** Returns the actions that were done. Throws a Violation where the node does what it must not. */
export function runScenario(scenario: Scenario): Action[] {
  const { topology, actions } = scenario
  const clients = new Clients(scenario)
  const done: Action[] = []
  let models: Forecast['models'] = [
    new BrokerModel(topology, false),
    new BrokerModel(topology, true),
  ]
  for (const action of actions) {
    const forecast = foresee(models, action)
    if (forecast === undefined) continue
    models = forecast.models
    done.push(action)
    const at = `action ${done.length}, ${JSON.stringify(action)}`
    const lines = clients.perform(action)
    checkSame(lines, forecast.lines, `${at}: clients see`)
    clients.perform({ do: 'wait', ms: forecast.isRetried ? longMs : tickMs })
    checkContents(clients, models[0], scenario, at)
  }
  clients.end()
  return done
}

/** Dead letters that are tried again more often than this go round for ever. */
const retriesMax = 100

/** Undefined where what is to happen depends on an order that nobody can know, or never ends. */
function foresee(before: Forecast['models'], action: Action): Forecast | undefined {
  const [model, reversed] = [before[0].clone(), before[1].clone()]
  const lines = play(model, action)
  const others = play(reversed, action)
  model.wait(tickMs)
  reversed.wait(tickMs)
  const isSame = (): boolean => !model.isUnclear && model.describe() === reversed.describe()
  if (lines.join() !== others.join() || !isSame()) return undefined
  let isRetried = false
  for (let retries = 0; model.isRetryDue() || reversed.isRetryDue(); retries++) {
    if (retries === retriesMax) return undefined
    isRetried = true
    model.retry()
    model.wait(longMs)
    reversed.wait(longMs)
    reversed.retry()
  }
  return isSame() ? { models: [model, reversed], lines, isRetried } : undefined
}

/** Returns what clients are told, as Clients.perform does. */
function play(model: BrokerModel, action: Action): string[] {
  switch (action.do) {
    case 'publish': {
      const answers = model.publish(action.publishes)
      return action.publishes.map(({ message }, i) => `message ${message.id} is ${answers[i]}`)
    }
    case 'get': {
      const got = Array.from({ length: action.count }, () => model.get(action.queue))
      return got.flatMap((copy) => (copy === undefined ? [] : [describeCopy(copy)]))
    }
    case 'settle':
      model.settle(action.queue, action.count, action.outcome)
      return []
    case 'purge':
      model.purge(action.queue)
      return []
    case 'set policies':
      model.setPolicies(action.policies)
      return []
    case 'wait':
      model.wait(action.ms)
      return []
  }
}

function checkContents(
  clients: Clients,
  model: BrokerModel,
  { topology }: Scenario,
  at: string,
): void {
  for (const [queue, found] of clients.ready()) {
    const expected = model.ready(queue).map(describeCopy)
    checkSame(found.sort(), expected.sort(), `${at}: ${queue} has`)
  }
  const delaying = topology.exchanges.filter(({ delays }) => delays).map(({ name }) => name)
  for (const [i, count] of clients.delayed(delaying).entries()) {
    const name = delaying[i] as string
    const expected = model.delayedCount(name)
    check(count === expected, () => `${at}: ${name} holds back ${count}, not ${expected}`)
  }
}

function checkSame(found: readonly string[], expected: readonly string[], what: string): void {
  const list = (lines: readonly string[]): string => lines.map((line) => `\n    ${line}`).join('')
  const isSame = found.join('\n') === expected.join('\n')
  check(isSame, () => `${what}${list(found)}\n  and not${list(expected)}`)
}
