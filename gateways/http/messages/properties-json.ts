// The properties of a message as the API has them: `{"delivery_mode": 2, "headers": {...}}`.

import { jsonOfProperties, propertyFields } from '../../../shared/message/json-properties.ts'
import type { BasicProperties } from '../../../shared/message/properties.ts'
import { badRequest, wrongField } from '../api-error.ts'
import { tableFromJson } from '../arguments.ts'

/** Those that the message has. A message without any has an empty list, as in RabbitMQ's answers. */
export function propertiesToJson(properties: BasicProperties): unknown {
  const json = jsonOfProperties(properties)
  return Object.keys(json).length === 0 ? [] : json
}

/** Reads the properties of a message to publish. Throws a 400 for one of a wrong type. */
export function propertiesFromJson(given: unknown): BasicProperties {
  if (typeof given !== 'object' || given === null) throw badRequest('properties must be an object')
  const json = given as Readonly<Record<string, unknown>>
  const found: [string, unknown][] = []
  for (const [field, name, kind] of propertyFields) {
    const value = json[field]
    if (value === undefined) continue
    if (kind === 'table') found.push([name, tableFromJson(value, 'headers')])
    else if (kind === 'text' ? typeof value === 'string' : isWhole(value)) {
      found.push([name, value])
    } else throw wrongField(field, kind === 'text' ? 'a text' : 'a whole number', value)
  }
  return Object.fromEntries(found)
}

function isWhole(value: unknown): boolean {
  return typeof value === 'bigint' || Number.isInteger(value)
}
