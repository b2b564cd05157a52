// Checks the arguments of queues and consumers. Two tables say which queue types know an argument and which
// values it can have. Arguments that no queue type knows are accepted and kept, as in RabbitMQ.

import { fitsShortstr } from '../../../shared/bytes/utf8.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { explanationOf, plainTextOf, resourceText } from '../../../shared/errors.ts'
import { expiryMsMax } from '../../../shared/message/expiration.ts'
import { sameFieldValue } from '../../../shared/message/field-equality.ts'
import type { FieldTable, FieldType, FieldValue } from '../../../shared/message/value.ts'
import { fieldOf, fieldTypeName, integerOf, textOf } from '../../../shared/message/value.ts'
import { anyOf, wrongArgument } from '../../../shared/message/wrong-value.ts'
import type { QueueTypeName } from '../../../shared/queue-settings.ts'
import { initialOffsetMax } from '../../../shared/queue-settings.ts'
import { intervalMs } from '../../../shared/stream/interval.ts'
import { preconditionFailed } from './refusals.ts'

const queueTypes: readonly QueueTypeName[] = ['classic', 'quorum', 'stream']

export function queueTypeOf(name: string): QueueTypeName | undefined {
  return queueTypes.find((type) => type === name)
}

/** The name of a queue type in error texts, which is that of its Erlang module in RabbitMQ. */
export function queueTypeModule(type: QueueTypeName): string {
  return `rabbit_${type}_queue`
}

/** Checks the argument `x-queue-type` of a new queue. Returns the error 406, or undefined. */
export function checkQueueTypeArgument(
  name: string,
  vhost: string,
  args: FieldTable,
): Refusal | undefined {
  const value = fieldOf(args, 'x-queue-type')
  // An empty value means the default type.
  if (value === undefined || value.value === '') return undefined
  return checkArgument(queueTypeRule, value, args, name, vhost)
}

/** Checks the arguments of a new queue. Returns the error 406, or undefined. */
export function checkQueueArguments(
  name: string,
  vhost: string,
  type: QueueTypeName,
  args: FieldTable,
): Refusal | undefined {
  return checkArguments(queueArguments, name, vhost, type, args)
}

/** Checks the arguments of a new consumer. Returns the error 406, or undefined. */
export function checkConsumerArguments(
  name: string,
  vhost: string,
  type: QueueTypeName,
  args: FieldTable,
): Refusal | undefined {
  return checkArguments(consumerArguments, name, vhost, type, args)
}

/**
 * Compares the arguments of a declaration with those of the queue, which exists already. Returns the error
 * 406 if they differ.
 */
export function checkQueueEquivalence(
  name: string,
  vhost: string,
  type: QueueTypeName,
  current: FieldTable,
  received: FieldTable,
): Refusal | undefined {
  const resource = resourceText('queue', name, vhost)
  for (const rule of queueArguments) {
    if (!rule.types.includes(type) && rule.name !== 'x-queue-type') continue
    const refusal = checkSameArgument(resource, rule.name, current, received, rule.isSame)
    if (refusal !== undefined) return refusal
  }
  return undefined
}

/** Compares one argument, as above. `resource` comes from `resourceText`. */
export function checkSameArgument(
  resource: string,
  key: string,
  current: FieldTable,
  received: FieldTable,
  isSame: Equivalence = sameFieldValue,
): Refusal | undefined {
  const have = fieldOf(current, key)
  const got = fieldOf(received, key)
  if (have === undefined && got === undefined) return undefined
  if (have !== undefined && got !== undefined) {
    if (isSame(have, got)) return undefined
    return inequivalent(resource, key, `'${printed(got)}'`, `'${printed(have)}'`)
  }
  const untyped = (value?: FieldValue): string => (value ? `'${printed(value)}'` : 'none')
  return {
    ...inequivalent(resource, key, describe(got), describe(have)),
    plain: explanationOf(inequivalent(resource, key, untyped(got), untyped(have))),
  }
}

/** The error 406 for a declaration that differs from the existing queue or exchange. */
export function inequivalent(
  resource: string,
  key: string,
  received: string,
  current: string,
): Refusal {
  return preconditionFailed(
    `inequivalent arg '${key}' for ${resource}: received ${received} but current is ${current}`,
  )
}

type Check = (value: FieldValue, args: FieldTable) => string | undefined
type Equivalence = (one: FieldValue, other: FieldValue) => boolean

/** The values that an argument can have. */
interface Values {
  /** Returns the reason why a value is refused; undefined: it is valid. */
  readonly check: Check
  /** Names them for people, after "has to be". */
  readonly wanted: string
}

interface ArgumentRule extends Values {
  readonly name: string
  readonly types: readonly QueueTypeName[]
  /** For a value that can be spelt in several ways. */
  readonly isSame?: Equivalence
}

const classic: readonly QueueTypeName[] = ['classic']
const quorum: readonly QueueTypeName[] = ['quorum']
const stream: readonly QueueTypeName[] = ['stream']
const notStream: readonly QueueTypeName[] = ['classic', 'quorum']

const PRIORITY_MAX = 255
const SEGMENT_BYTES_MAX = 3_000_000_000
const FILTER_BYTES_MIN = 16
const FILTER_BYTES_MAX = 255

const integer: Values = { check: checkInteger, wanted: 'a whole number' }
const count: Values = { check: checkCount, wanted: 'a whole number, 0 or more' }
const positive: Values = { check: checkPositive, wanted: 'a whole number, 1 or more' }
const positiveOrText: Values = { ...positive, check: checkPositiveText }
const bool: Values = { check: checkBool, wanted: 'true or false' }
const text: Values = { check: checkText, wanted: 'a text' }
const anything: Values = { check: () => undefined, wanted: 'anything' }

const queueTypeRule: ArgumentRule = {
  name: 'x-queue-type',
  types: queueTypes,
  check: checkQueueType,
  wanted: anyOf(queueTypes),
}

const queueArguments: readonly ArgumentRule[] = [
  queueTypeRule,
  {
    name: 'x-expires',
    types: notStream,
    check: (value) => checkPositive(value) ?? checkExpiry(value),
    wanted: 'a whole number of milliseconds, from 1 up to ten years',
  },
  {
    name: 'x-message-ttl',
    types: notStream,
    check: (value) => checkInteger(value) ?? checkExpiry(value),
    wanted: 'a whole number of milliseconds, from 0 up to ten years',
  },
  { name: 'x-dead-letter-exchange', types: notStream, ...text },
  {
    name: 'x-dead-letter-routing-key',
    types: notStream,
    check: checkDeadLetterKey,
    wanted: 'a text of at most 255 bytes, given together with x-dead-letter-exchange',
  },
  {
    name: 'x-dead-letter-strategy',
    types: quorum,
    ...oneOf(['at-most-once', 'at-least-once'], 'invalid_dlx_strategy'),
  },
  { name: 'x-max-length', types: notStream, ...count },
  { name: 'x-max-length-bytes', types: queueTypes, ...count },
  { name: 'x-max-in-memory-length', types: quorum, ...count },
  { name: 'x-max-in-memory-bytes', types: quorum, ...count },
  { name: 'x-max-priority', types: classic, ...atMost(PRIORITY_MAX, 'max_value_exceeded') },
  {
    name: 'x-overflow',
    types: notStream,
    ...oneOf(['drop-head', 'reject-publish', 'reject-publish-dlx'], 'invalid_overflow'),
  },
  { name: 'x-queue-mode', types: classic, ...named(['default', 'lazy'], 'queue mode') },
  { name: 'x-queue-version', types: classic, check: checkQueueVersion, wanted: '1 or 2' },
  { name: 'x-single-active-consumer', types: notStream, ...bool },
  { name: 'x-delivery-limit', types: quorum, ...integer },
  { name: 'x-quorum-initial-group-size', types: quorum, ...positive },
  { name: 'x-consumer-timeout', types: queueTypes, ...count },
  { name: 'x-consumer-disconnected-timeout', types: quorum, ...count },
  {
    name: 'x-delayed-retry-type',
    types: quorum,
    ...oneOf(['all', 'failed', 'returned', 'disabled'], 'invalid_delayed_retry_type'),
  },
  { name: 'x-delayed-retry-min', types: quorum, ...count },
  { name: 'x-delayed-retry-max', types: quorum, ...count },
  {
    name: 'x-queue-leader-locator',
    types: queueTypes,
    ...oneOf(
      ['client-local', 'balanced', 'random', 'least-leaders', 'min-masters'],
      'invalid_queue_locator_arg',
    ),
  },
  // This argument is deprecated in RabbitMQ. It has no effect here, since there is only one node.
  { name: 'x-queue-master-locator', types: classic, ...text },
  {
    name: 'x-max-age',
    types: stream,
    check: checkMaxAge,
    wanted: 'a number with one of the units Y, M, D, h, m and s, such as 7D',
    isSame: (one, other) => ageMsOf(one) === ageMsOf(other),
  },
  {
    name: 'x-stream-max-segment-size-bytes',
    types: stream,
    ...atMost(SEGMENT_BYTES_MAX, 'value_too_large'),
  },
  {
    name: 'x-stream-filter-size-bytes',
    types: stream,
    check: checkFilterSize,
    wanted: `a whole number from ${FILTER_BYTES_MIN} to ${FILTER_BYTES_MAX}`,
  },
  {
    name: 'x-stream-initial-offset',
    types: stream,
    ...atMost(initialOffsetMax, 'value_too_large'),
  },
  { name: 'x-initial-cluster-size', types: stream, ...positive },
  // RabbitMQ has these arguments only with plugins, or not at all.
  { name: 'x-max-publish-rate', types: queueTypes, check: checkRate, wanted: 'a number above 0' },
  { name: 'x-message-groups', types: notStream, ...text },
  { name: 'x-message-deduplication', types: notStream, ...bool },
  { name: 'x-cache-size', types: notStream, ...positiveOrText },
  { name: 'x-cache-ttl', types: notStream, ...positiveOrText },
  {
    name: 'x-cache-persistence',
    types: notStream,
    ...oneOf(['disk', 'memory'], 'invalid_cache_persistence'),
  },
]

export const queueArgumentNames: readonly string[] = queueArguments.map(({ name }) => name)

const consumerArguments: readonly ArgumentRule[] = [
  { name: 'x-priority', types: notStream, ...integer },
  { name: 'x-cancel-on-ha-failover', types: queueTypes, ...bool },
  { name: 'x-consumer-timeout', types: queueTypes, ...count },
  { name: 'x-stream-offset', types: stream, ...anything },
  { name: 'x-stream-filter', types: stream, ...anything },
  { name: 'x-stream-match-unfiltered', types: stream, ...bool },
]

function checkArguments(
  rules: readonly ArgumentRule[],
  name: string,
  vhost: string,
  type: QueueTypeName,
  args: FieldTable,
): Refusal | undefined {
  const refusals: Refusal[] = []
  for (const rule of rules) {
    const value = fieldOf(args, rule.name)
    if (value === undefined || !rule.types.includes(type)) continue
    const refusal = checkArgument(rule, value, args, name, vhost)
    if (refusal !== undefined) refusals.push(refusal)
  }
  for (const [key] of args) {
    const rule = rules.find((candidate) => candidate.name === key)
    if (rule === undefined || rule.types.includes(type)) continue
    const resource = resourceText('queue', name, vhost)
    refusals.push(
      preconditionFailed(
        `invalid arg '${key}' for ${resource} of queue type ${queueTypeModule(type)}`,
        `the argument ${key} is for queues of the type ${anyOf(rule.types)}, not ${type}`,
      ),
    )
  }
  // Clients get the first, as from RabbitMQ. People want to mend all at once.
  const [first] = refusals
  return first && { ...first, plain: refusals.map(plainTextOf).join('; ') }
}

// Reasons are written as Erlang terms, since RabbitMQ's error texts have them so: {value_negative,-5}, or a
// sentence in quotes.

function checkArgument(
  rule: ArgumentRule,
  value: FieldValue,
  args: FieldTable,
  queue: string,
  vhost: string,
): Refusal | undefined {
  const reason = rule.check(value, args)
  if (reason === undefined) return undefined
  return preconditionFailed(
    `invalid arg '${rule.name}' for ${resourceText('queue', queue, vhost)}: ${reason}`,
    wrongArgument(rule.name, rule.wanted, value),
  )
}

function checkInteger(value: FieldValue): string | undefined {
  if (integerOf(value) !== undefined) return undefined
  return `"expected integer, got ${fieldTypeName(value.type)}"`
}

function checkCount(value: FieldValue): string | undefined {
  const wrong = checkInteger(value)
  if (wrong !== undefined) return wrong
  return Number(value.value) < 0 ? `{value_negative,${value.value}}` : undefined
}

function checkPositive(value: FieldValue): string | undefined {
  const wrong = checkCount(value)
  if (wrong !== undefined) return wrong
  return Number(value.value) === 0 ? '{value_zero,0}' : undefined
}

/** Messages a second, which can be less than one. */
function checkRate(value: FieldValue): string | undefined {
  if (value.type !== 'f' && value.type !== 'd') return checkPositive(value)
  return value.value > 0 && Number.isFinite(value.value)
    ? undefined
    : `{value_negative,${value.value}}`
}

/** The number can also be given as a string, as RabbitMQ's deduplication plugin allows. */
function checkPositiveText(value: FieldValue): string | undefined {
  if (value.type !== 'S') return checkPositive(value)
  return /^0*[1-9]\d*$/.test(String(value.value)) ? undefined : unacceptableType(value.type)
}

function checkExpiry(value: FieldValue): string | undefined {
  const ms = Number(value.value)
  if (ms < 0) return `{value_negative,${value.value}}`
  return ms > expiryMsMax ? `{value_too_large,${value.value}}` : undefined
}

function atMost(max: number, reason: string): Values {
  const check: Check = (value) => {
    const wrong = checkCount(value)
    if (wrong !== undefined) return wrong
    return Number(value.value) > max ? `{${reason},${value.value}}` : undefined
  }
  return { check, wanted: `a whole number from 0 to ${max}` }
}

function checkFilterSize(value: FieldValue): string | undefined {
  const wrong = checkCount(value)
  if (wrong !== undefined) return wrong
  if (Number(value.value) < FILTER_BYTES_MIN) return `{value_too_small,${value.value}}`
  return Number(value.value) > FILTER_BYTES_MAX ? `{value_too_large,${value.value}}` : undefined
}

function checkBool(value: FieldValue): string | undefined {
  return value.type === 't' ? undefined : unacceptableType(value.type)
}

function checkText(value: FieldValue): string | undefined {
  return value.type === 'S' ? undefined : unacceptableType(value.type)
}

function checkDeadLetterKey(value: FieldValue, args: FieldTable): string | undefined {
  const wrong = checkText(value)
  if (wrong !== undefined) return wrong
  if (!fitsShortstr(textOf(value) ?? '')) return 'routing_key_too_long'
  const exchange = fieldOf(args, 'x-dead-letter-exchange')
  return exchange === undefined ? 'routing_key_but_no_dlx_defined' : undefined
}

function oneOf(values: readonly string[], reason: string): Values {
  const check: Check = (value) => {
    if (value.type !== 'S') return unacceptableType(value.type)
    return values.includes(String(value.value)) ? undefined : reason
  }
  return { check, wanted: anyOf(values) }
}

function named(values: readonly string[], what: string): Values {
  const check: Check = (value) => {
    if (value.type !== 'S') return unacceptableType(value.type)
    if (values.includes(String(value.value))) return undefined
    return `"unsupported ${what} '${String(value.value)}'"`
  }
  return { check, wanted: anyOf(values) }
}

function checkQueueType(value: FieldValue): string | undefined {
  if (value.type !== 'S') return unacceptableType(value.type)
  if (queueTypeOf(String(value.value)) !== undefined) return undefined
  return `"unsupported queue type '${String(value.value)}'"`
}

function checkQueueVersion(value: FieldValue): string | undefined {
  const wrong = checkCount(value)
  if (wrong !== undefined) return wrong
  // RabbitMQ accepted version 1 before 4.3. Here, both versions mean the same.
  const version = Number(value.value)
  return version === 1 || version === 2 ? undefined : `"unsupported queue version '${version}'"`
}

function checkMaxAge(value: FieldValue): string | undefined {
  if (value.type !== 'S') return unacceptableType(value.type)
  return ageMsOf(value) === undefined ? 'invalid_max_age' : undefined
}

function ageMsOf(value: FieldValue): number | undefined {
  return intervalMs(textOf(value) ?? '')
}

function unacceptableType(type: FieldType): string {
  return `{unacceptable_type,${fieldTypeName(type)}}`
}

function describe(value: FieldValue | undefined): string {
  if (value === undefined) return 'none'
  return `the value '${printed(value)}' of type '${fieldTypeName(value.type)}'`
}

function printed(value: FieldValue): string {
  return String(value.value)
}
