// Applies SQL filter expressions to messages. The result is true, false or unknown, as always in
// SQL. A message passes if it is true.

import type { FilterValue } from './filter-value.ts'
import { equal } from './filter-value.ts'
import type { LikePattern } from './like-pattern.ts'
import { isLike } from './like-pattern.ts'
import type { FilteredMessage, MessageFilter } from './message-filter.ts'

export type SqlNode =
  | { readonly kind: 'literal'; readonly value: FilterValue }
  | { readonly kind: 'priority' | 'utc' }
  | { readonly kind: 'property'; readonly place: number }
  | { readonly kind: 'application'; readonly name: string }
  | { readonly kind: 'not' | 'isNull' | 'plus' | 'minus'; readonly of: SqlNode }
  | {
      readonly kind: 'and' | 'or' | 'compare' | 'arithmetic'
      readonly operator: string
      readonly left: SqlNode
      readonly right: SqlNode
    }
  | { readonly kind: 'in'; readonly of: SqlNode; readonly list: readonly SqlNode[] }
  | { readonly kind: 'like'; readonly of: SqlNode; readonly pattern: LikePattern }

export function sqlFilter(node: SqlNode): MessageFilter {
  return { matches: (message) => evaluate(node, message) === true }
}

// Parsers limit how deep an expression is, and so this recursion.
function evaluate(node: SqlNode, message: FilteredMessage): FilterValue {
  switch (node.kind) {
    case 'literal':
      return node.value
    case 'priority':
      return BigInt(message.priority)
    case 'property':
      return message.property(node.place)
    case 'application':
      return message.application(node.name)
    case 'utc':
      return BigInt(message.wall())
    case 'and':
      return both(node.left, node.right, message, false)
    case 'or':
      return both(node.left, node.right, message, true)
    case 'not': {
      const value = evaluate(node.of, message)
      return typeof value === 'boolean' ? !value : undefined
    }
    case 'isNull':
      return evaluate(node.of, message) === undefined
    case 'plus':
      return signed(evaluate(node.of, message), false)
    case 'minus':
      return signed(evaluate(node.of, message), true)
    case 'compare':
      return compare(node.operator, evaluate(node.left, message), evaluate(node.right, message))
    case 'arithmetic':
      return calculate(node.operator, evaluate(node.left, message), evaluate(node.right, message))
    case 'in': {
      const value = evaluate(node.of, message)
      if (value === undefined) return undefined
      return node.list.some((each) => equal(value, evaluate(each, message)))
    }
    case 'like': {
      const value = evaluate(node.of, message)
      return typeof value === 'string' ? isLike(value, node.pattern) : undefined
    }
  }
}

/**
 * Evaluates AND and OR. `decides` is the value that one side needs to decide the result: false for
 * AND, true for OR.
 */
function both(
  left: SqlNode,
  right: SqlNode,
  message: FilteredMessage,
  decides: boolean,
): FilterValue {
  const first = evaluate(left, message)
  if (first === decides) return decides
  const second = evaluate(right, message)
  if (second === decides) return decides
  return first === !decides && second === !decides ? !decides : undefined
}

function signed(value: FilterValue, negative: boolean): FilterValue {
  if (typeof value !== 'bigint' && typeof value !== 'number') return undefined
  return negative ? -value : value
}

/** Values of different types are never equal, and none is less than the other. */
function compare(operator: string, left: FilterValue, right: FilterValue): FilterValue {
  if (left === undefined || right === undefined) return undefined
  if (operator === '=') return equal(left, right)
  if (operator === '<>') return !equal(left, right)
  const alike = isNumber(left) ? isNumber(right) : typeof left === typeof right
  if (!alike || typeof left === 'boolean') return false
  switch (operator) {
    case '<':
      return left < right
    case '<=':
      return left <= right
    case '>':
      return left > right
    default:
      return left >= right
  }
}

function calculate(operator: string, left: FilterValue, right: FilterValue): FilterValue {
  if (!isNumber(left) || !isNumber(right)) return undefined
  if (operator === '%') {
    if (typeof left !== 'bigint' || typeof right !== 'bigint' || right === 0n) return undefined
    return left % right
  }
  if (operator !== '/' && typeof left === 'bigint' && typeof right === 'bigint') {
    if (operator === '+') return left + right
    return operator === '-' ? left - right : left * right
  }
  const value = approximate(operator, Number(left), Number(right))
  return Number.isFinite(value) ? value : undefined
}

function approximate(operator: string, left: number, right: number): number {
  switch (operator) {
    case '+':
      return left + right
    case '-':
      return left - right
    case '*':
      return left * right
    default:
      return left / right
  }
}

function isNumber(value: FilterValue): value is bigint | number {
  return typeof value === 'bigint' || typeof value === 'number'
}
