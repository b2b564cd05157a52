// Reads the keys of a link's definition, which is JSON, and says in words what is wrong with it.

import { Buffer } from 'node:buffer'
import type { JsonObject } from '../message/json-table.ts'
import { isJsonObject, JsonTableError, tableFromJson } from '../message/json-table.ts'
import type { FieldTable } from '../message/value.ts'

/** A definition that no link can be made of. The message says why, and contains no password. */
export class DefinitionError extends Error {
  override readonly name = 'DefinitionError'
}

/** Each method gives undefined for a key that is absent, and throws DefinitionError for a wrong value. */
export class Keys {
  private readonly json: JsonObject
  private readonly unread: Set<string>

  constructor(json: unknown) {
    if (!isJsonObject(json)) throw new DefinitionError('the value must be a JSON object')
    this.json = json
    this.unread = new Set(Object.keys(json))
  }

  any(key: string): unknown {
    this.unread.delete(key)
    return this.json[key] ?? undefined
  }

  text(key: string): string | undefined {
    return this.checked(key, 'a string', (value) => typeof value === 'string')
  }

  /** The name of a queue or exchange, or a routing key. */
  name(key: string): string | undefined {
    return this.checked(
      key,
      'a string of at most 255 bytes',
      (value) => typeof value === 'string' && Buffer.byteLength(value) <= 255,
    )
  }

  /** One string or a list of them. The key is required. */
  texts(key: string): readonly string[] {
    const values = [this.any(key) ?? missing(key)].flat()
    if (values.length > 0 && values.every((each) => typeof each === 'string')) return values
    throw new DefinitionError(`${key} must be a string or a list of strings`)
  }

  flag(key: string): boolean | undefined {
    return this.checked(key, 'true or false', (value) => typeof value === 'boolean')
  }

  integer(key: string, min: number, max: number = Number.MAX_SAFE_INTEGER): number | undefined {
    const upTo = max === Number.MAX_SAFE_INTEGER ? '' : ` to ${max}`
    return this.checked(
      key,
      `a whole number from ${min}${upTo}`,
      (value) => Number.isInteger(value) && Number(value) >= min && Number(value) <= max,
    )
  }

  /** Seconds, up to a day and with fractions. The result is in milliseconds. */
  duration(key: string): number | undefined {
    const seconds = this.checked<number>(
      key,
      'a number of seconds from 0 to 86400',
      (value) => typeof value === 'number' && value >= 0 && value <= 86_400,
    )
    return seconds === undefined ? undefined : seconds * 1000
  }

  oneOf<const T extends string>(key: string, words: readonly T[]): T | undefined {
    return this.checked(key, `one of ${words.join(', ')}`, (value) => words.includes(value as T))
  }

  /** An empty table if the key is absent. */
  table(key: string): FieldTable {
    try {
      return tableFromJson(this.any(key), 'it')
    } catch (error) {
      if (error instanceof JsonTableError) throw new DefinitionError(`${key}: ${error.message}`)
      throw error
    }
  }

  /** Accepts keys that have no effect. */
  ignore(...keys: readonly string[]): void {
    for (const key of keys) this.unread.delete(key)
  }

  /** Throws if there is a key that nobody has asked for, since that is most likely a typing error. */
  finish(): void {
    if (this.unread.size === 0) return
    throw new DefinitionError(`these keys are unknown here: ${[...this.unread].join(', ')}`)
  }

  private checked<T>(key: string, what: string, fits: (value: unknown) => boolean): T | undefined {
    const value = this.any(key)
    if (value === undefined || fits(value)) return value as T | undefined
    throw new DefinitionError(`${key} must be ${what}`)
  }
}

export function missing(key: string): never {
  throw new DefinitionError(`${key} is required`)
}

/** When a link acknowledges a message to its source. */
export type AckMode = 'on-confirm' | 'on-publish' | 'no-ack'

export function readAckMode(keys: Keys): AckMode {
  return keys.oneOf('ack-mode', ['on-confirm', 'on-publish', 'no-ack']) ?? 'on-confirm'
}

/** In milliseconds; 0 means that the link is not started again after a failure. */
export function readReconnectDelay(keys: Keys): number {
  return keys.duration('reconnect-delay') ?? 5000
}

export const defaultPrefetch = 1000
export const prefetchMax = 65_535
