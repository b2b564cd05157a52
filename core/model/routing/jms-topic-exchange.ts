// The exchange type x-jms-topic, by which RabbitMQ's JMS client applies message selectors to topics. A binding matches
// if its selector is true for the headers of a message. Routing keys do not count.

import { FilterFault } from '../../../shared/filter/filter-fault.ts'
import type { FilterValue } from '../../../shared/filter/filter-value.ts'
import { textBytes } from '../../../shared/filter/filter-value.ts'
import type { FilteredMessage, MessageFilter } from '../../../shared/filter/message-filter.ts'
import { sqlFilter } from '../../../shared/filter/sql-expression.ts'
import type { FieldTable, FieldValue } from '../../../shared/message/value.ts'
import { EMPTY_TABLE, fieldOf, integerOf, textOf } from '../../../shared/message/value.ts'
import type {
  BindingRecord,
  BindingTable,
  RouteInput,
  TargetSink,
} from '../../../shared/topology/records.ts'
import type { ExchangeType } from './exchange-type.ts'
import { acceptAll } from './exchange-type.ts'
import { indexHeaders, stepsPerHeader } from './header-index.ts'
import type { JmsSelector } from './jms-selector.ts'
import { parseJmsSelector } from './jms-selector.ts'
import { routeStepsMax } from './router.ts'

const SELECTOR = 'rjms_erlang_selector'

export const jmsTopicExchange: ExchangeType = {
  checkArguments: acceptAll,
  checkBinding(draft) {
    try {
      selectorOf(draft.arguments)
      return undefined
    } catch (error) {
      if (!(error instanceof FilterFault)) throw error
      return `invalid JMS selector: ${error.message}`
    }
  },
  createTable: () => new SelectorTable(),
}

function selectorOf(args: FieldTable): JmsSelector {
  const text = textOf(fieldOf(args, SELECTOR))
  if (text === undefined) throw new FilterFault(`the argument ${SELECTOR} has to be a text`)
  return parseJmsSelector(text)
}

class SelectorTable implements BindingTable {
  readonly cacheable = false
  readonly matchesEveryKey = false
  readonly #selectors = new Map<BindingRecord, { filter: MessageFilter; size: number }>()

  add(binding: BindingRecord): void {
    const { expression, size } = selectorOf(binding.arguments)
    this.#selectors.set(binding, { filter: sqlFilter(expression), size })
  }

  remove(binding: BindingRecord): void {
    this.#selectors.delete(binding)
  }

  match(input: RouteInput, out: TargetSink): void {
    const message = new SelectedMessage(input)
    for (const [binding, { filter, size }] of this.#selectors) {
      input.steps += size
      if (filter.matches(message)) out.push(binding.destination)
    }
  }
}

/** The client repeats JMSPriority and the like in headers, so a selector asks for nothing else. */
class SelectedMessage implements FilteredMessage {
  readonly priority = 0
  readonly #input: RouteInput
  readonly #headers: ReadonlyMap<string, FieldValue>

  constructor(input: RouteInput) {
    const table = input.facts.headers() ?? EMPTY_TABLE
    input.steps += Math.max(stepsPerHeader * table.length, input.facts.stepsPerRead ?? 0)
    this.#input = input
    this.#headers = indexHeaders(table)
  }

  application(name: string): FilterValue {
    const field = this.#headers.get(name)
    // Selectors that read long texts again and again must not hold up the shard. The router gives up then.
    if (field === undefined || this.#input.steps > routeStepsMax) return undefined
    const value = filterValueOf(field)
    if (typeof value === 'string') this.#input.steps += value.length
    return value
  }

  hasApplication(name: string): boolean {
    return this.#headers.has(name)
  }

  property(): FilterValue {
    return undefined
  }

  wall(): number {
    return 0
  }
}

/** Types that JMS properties cannot have are unknown values. */
function filterValueOf(field: FieldValue): FilterValue {
  const integer = integerOf(field)
  if (integer !== undefined) return BigInt(integer)
  if (field.type === 't' || field.type === 'f' || field.type === 'd') return field.value
  const text = textOf(field)
  return text === undefined ? undefined : textBytes(text)
}
