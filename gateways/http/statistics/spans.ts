// Which histories a request asks for, by the parameters that RabbitMQ has for them: `lengths_age=60` and
// `lengths_incr=5` are the lengths of the last minute, every five seconds.

import type { Query } from '../api.ts'
import { badRequest } from '../api-error.ts'
import type { Span } from './history.ts'
import type { Spans } from './statistics.ts'

const ageMax = 86_400
const samplesMax = 1000

export function readSpans(query: Query): Spans {
  const lengths = readSpan(query, 'lengths')
  const rates = readSpan(query, 'msg_rates')
  return {
    ...(lengths === undefined ? {} : { lengths }),
    ...(rates === undefined ? {} : { rates }),
  }
}

export function readListSpans(query: Query): Spans {
  return { ...readSpans(query), isForList: true }
}

/** Both parameters are needed, as in RabbitMQ. `name` is what they begin with. */
export function readSpan(query: Query, name: string): Span | undefined {
  const [age, step] = [query[`${name}_age`], query[`${name}_incr`]]
  if (age === undefined || step === undefined) return undefined
  const span = { age: Number(age), step: Number(step) }
  const isWhole = Number.isInteger(span.age) && Number.isInteger(span.step)
  if (!isWhole || span.step < 1 || span.age < 0 || span.age > ageMax) {
    throw badRequest(`${name}_age has to be 0 to ${ageMax} seconds, ${name}_incr at least 1`)
  }
  if (span.age / span.step > samplesMax) {
    throw badRequest(`${name}_age and ${name}_incr ask for more than ${samplesMax} samples`)
  }
  return span
}
