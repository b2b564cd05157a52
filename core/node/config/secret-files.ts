// Reads secrets from files, as Docker, Kubernetes and systemd provide them: `KEY_file = PATH` sets the
// secret setting KEY to the contents of that file.

import { readFileSync } from 'node:fs'
import { hidden, hideUrlSecrets } from '../../../shared/redaction.ts'
import { hideReferences, includedFile } from './references.ts'
import { isSecretKey } from './resolution.ts'
import type { Assignment } from './syntax.ts'

/** Whether the key names the file of a secret. */
export function isSecretFileKey(key: string): boolean {
  return key.endsWith('_file') && isSecretKey(secretKeyOf(key))
}

/** The assignment of the secret itself, or the text of an error. */
export function readSecretFile({
  key,
  value: path,
  layer,
  origin,
}: Assignment): Assignment | string {
  let value: string
  try {
    value = readFileSync(path, 'utf8').replace(/\r?\n$/, '')
  } catch (error) {
    // The path is left out, since it may be the secret itself, given by mistake.
    return `${origin}: the file of ${key} cannot be read: ${(error as NodeJS.ErrnoException).code}`
  }
  if (value === '') return `${origin}: ${path} is empty`
  return { key: secretKeyOf(key), value, layer, origin: `file ${path}` }
}

export function filesWithSecrets(assignments: readonly Assignment[]): string[] {
  return assignments.flatMap((assignment) => {
    const { key, value, written = value } = assignment
    if (isSecretFileKey(key)) return [value]
    const included = includedFile(assignment)
    const file = included ?? assignment.file
    const text = included === undefined ? hideReferences(written) : value
    const isSecret =
      (isSecretKey(key) && text !== 'none' && text !== hidden) || hideUrlSecrets(text) !== text
    return isSecret && assignment.layer === 'file' && file !== undefined ? [file] : []
  })
}

function secretKeyOf(fileKey: string): string {
  return fileKey.slice(0, -'_file'.length)
}
