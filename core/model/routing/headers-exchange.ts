// The exchange type headers, which compares the arguments of a binding with the headers of a message.

import { hashSeed } from '../../../shared/bytes/hash-seed.ts'
import { sameFieldValue } from '../../../shared/message/field-equality.ts'
import type { FieldValue } from '../../../shared/message/value.ts'
import { fieldOf, fieldTypeName } from '../../../shared/message/value.ts'
import { anyOf, wrongArgument } from '../../../shared/message/wrong-value.ts'
import { mapKey } from '../../../shared/text-map.ts'
import type {
  BindingRecord,
  BindingTable,
  RouteInput,
  RouteTarget,
  TargetSink,
} from '../../../shared/topology/records.ts'
import type { BindingDraft, BindingFault, ExchangeType } from './exchange-type.ts'
import { acceptAll } from './exchange-type.ts'
import { indexHeaders, stepsPerHeader } from './header-index.ts'
import { TargetSet } from './target-set.ts'

/** V8 hashes numbers without a seed. The factor is below 1, so that large ones do not all become infinite. */
const secretFactor = 0.5 + hashSeed / 2 ** 31
const MATCH_KEY = 'x-match'
const MATCH_MODES: readonly string[] = ['all', 'any', 'all-with-x', 'any-with-x']

/**
 * headers: the argument `x-match` of a binding says whether all of its arguments have to match (`all`, the
 * default) or one (`any`). Arguments that begin with `x-` count only with `all-with-x` and `any-with-x`. An
 * argument without a value (void) matches any value of that header.
 */
export const headersExchange: ExchangeType = {
  checkArguments: acceptAll,
  checkBinding(draft: BindingDraft): BindingFault | undefined {
    const mode = fieldOf(draft.arguments, MATCH_KEY)
    if (mode === undefined) return undefined
    if (mode.type === 'S' && MATCH_MODES.includes(String(mode.value))) return undefined
    const text =
      mode.type === 'S'
        ? `Invalid x-match field value ${printed(mode)}; expected all, any, all-with-x, or any-with-x`
        : `Invalid x-match field type ${fieldTypeName(mode.type)} (value ${printed(mode)}); expected longstr`
    return [text, wrongArgument(MATCH_KEY, anyOf(MATCH_MODES), mode)]
  },
  createTable: (): BindingTable => new HeadersTable(),
}

interface Pattern {
  readonly target: RouteTarget
  /** Whether all fields have to match. Otherwise one is enough. */
  readonly all: boolean
  readonly fields: readonly Field[]
  /** The number of the last match that has compared it. */
  seen: number
}

type Headers = ReadonlyMap<string, FieldValue>

interface Field {
  readonly key: string
  /** Undefined matches any value. */
  readonly wanted: FieldValue | undefined
  readonly token: Token
}

/** Equal values have the same token, but not only those. Undefined stands for any value. */
type Token = string | number | boolean | undefined

/**
 * A message is compared only with the patterns that are listed under one of its headers. A pattern with `any` is
 * listed under each of its fields. For one with `all`, a single field is enough.
 */
class HeadersTable implements BindingTable {
  readonly cacheable = false
  readonly matchesEveryKey = false
  readonly #patterns: Map<BindingRecord, Pattern> = new Map()
  readonly #lists: Map<string, Map<Token, Set<Pattern>>> = new Map()
  /** The targets of bindings with `all` and no fields. */
  readonly #always = new TargetSet()
  #stamp = 0

  add(binding: BindingRecord): void {
    const pattern = patternOf(binding)
    this.#patterns.set(binding, pattern)
    if (pattern.all && pattern.fields.length === 0) this.#always.add(pattern.target)
    for (const { key, token } of pattern.all ? this.#rarestOf(pattern) : pattern.fields) {
      const byToken = this.#lists.get(key) ?? new Map<Token, Set<Pattern>>()
      this.#lists.set(key, byToken.set(token, (byToken.get(token) ?? new Set()).add(pattern)))
    }
  }

  remove(binding: BindingRecord): void {
    const pattern = this.#patterns.get(binding)
    if (pattern === undefined) return
    this.#patterns.delete(binding)
    if (pattern.all && pattern.fields.length === 0) this.#always.remove(pattern.target)
    for (const { key, token } of pattern.fields) {
      const byToken = this.#lists.get(key)
      const list = byToken?.get(token)
      list?.delete(pattern)
      if (list?.size === 0) byToken?.delete(token)
      if (byToken?.size === 0) this.#lists.delete(key)
    }
  }

  match(input: RouteInput, out: TargetSink): void {
    this.#always.collect(out)
    const table = input.facts.headers()
    if (table === undefined) return
    const headers = indexHeaders(table)
    input.steps += Math.max(stepsPerHeader * table.length, input.facts.stepsPerRead ?? 0)
    this.#stamp++
    // A key that is repeated must not lead through its lists again.
    for (const key of (headers.size < this.#lists.size ? headers : this.#lists).keys()) {
      const byToken = this.#lists.get(key)
      const value = headers.get(key)
      if (byToken === undefined || value === undefined) continue
      this.#compare(byToken.get(undefined), headers, input, out)
      this.#compare(byToken.get(tokenOf(value)), headers, input, out)
    }
  }

  #compare(
    list: ReadonlySet<Pattern> | undefined,
    headers: Headers,
    input: RouteInput,
    out: TargetSink,
  ): void {
    if (list === undefined) return
    for (const pattern of list) {
      input.steps++
      if (pattern.seen === this.#stamp) continue
      pattern.seen = this.#stamp
      input.steps += pattern.fields.length
      if (matches(pattern, headers)) out.push(pattern.target)
    }
  }

  /** The field under which the fewest patterns are listed so far, if there is any. */
  #rarestOf({ fields }: Pattern): readonly Field[] {
    const sizeOf = ({ key, token }: Field): number => this.#lists.get(key)?.get(token)?.size ?? 0
    return fields.toSorted((a, b) => sizeOf(a) - sizeOf(b)).slice(0, 1)
  }
}

function tokenOf(field: FieldValue): Token {
  const { value } = field
  if (typeof value === 'number' || typeof value === 'bigint') return Number(value) * secretFactor
  if (value instanceof Uint8Array) return mapKey(Buffer.from(value).toString())
  if (typeof value === 'string') return mapKey(value)
  return typeof value === 'object' || value === undefined ? field.type : value
}

function patternOf(binding: BindingRecord): Pattern {
  const mode = String(fieldOf(binding.arguments, MATCH_KEY)?.value ?? 'all')
  const withX = mode.endsWith('-with-x')
  const fields: Field[] = []
  for (const [key, value] of binding.arguments) {
    if (key === MATCH_KEY || (!withX && key.startsWith('x-'))) continue
    const wanted = value.type === 'V' ? undefined : value
    fields.push({ key, wanted, token: wanted && tokenOf(wanted) })
  }
  return { target: binding.destination, all: mode.startsWith('all'), fields, seen: 0 }
}

function matches(pattern: Pattern, headers: Headers): boolean {
  for (const { key, wanted } of pattern.fields) {
    const header = headers.get(key)
    const hit = header !== undefined && (wanted === undefined || sameFieldValue(wanted, header))
    if (hit !== pattern.all) return hit
  }
  // No field has decided it. So all have matched, or none has.
  return pattern.all
}

/** Writes a value as an Erlang term, since RabbitMQ's error texts have it so. */
function printed(field: FieldValue): string {
  return field.type === 'S' ? `<<"${String(field.value)}">>` : String(field.value)
}
