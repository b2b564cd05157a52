// Puts the stored secrets of a link back into a definition that has masks in their place. So a link can be
// changed by somebody who neither sees nor types its passwords.

import { isJsonObject } from '../message/json-table.ts'
import { hidden } from '../redaction.ts'
import { maskSecrets } from './parameters.ts'
import { unmaskedUri } from './uri.ts'

/** The opposite of `maskSecrets`. A mask stays if `stored` has no secret in its place. */
export function withKeptSecrets(value: unknown, stored: unknown, key = ''): unknown {
  if (Array.isArray(value)) return keptInList(value, [stored].flat(), key)
  if (isJsonObject(value)) {
    const before = new Map(isJsonObject(stored) ? Object.entries(stored) : [])
    return Object.fromEntries(
      Object.entries(value).map(([name, each]) => [
        name,
        withKeptSecrets(each, before.get(name), name),
      ]),
    )
  }
  // The name of a header does not tell that its value is a secret, so the mask has to.
  if (value === hidden) return stored ?? value
  if (typeof value !== 'string' || !key.endsWith('uri')) return value
  if (Array.isArray(stored)) return keptInList([value], stored, key)[0]
  return typeof stored === 'string' ? unmaskedUri(value, stored) : value
}

/** Members may have been moved, added or removed. One that was changed can be told only by its place. */
function keptInList(list: readonly unknown[], stored: readonly unknown[], key: string): unknown[] {
  const looks = stored.map((each) => JSON.stringify(maskSecrets(each, key)))
  const byLook = new Map(looks.map((look, index) => [look, stored[index]]))
  const written = new Set(list.map((each) => JSON.stringify(each)))
  return list.map((each, index) => {
    const look = JSON.stringify(each)
    const isChanged =
      list.length === stored.length && !byLook.has(look) && !written.has(looks[index] as string)
    const before = look === looks[index] || isChanged ? stored[index] : byLook.get(look)
    return withKeptSecrets(each, before, key)
  })
}
