// Reads long definitions files on a thread of its own (see file-reader.ts). What it has read goes back in
// packed parts, since the other thread would take too long to receive 100,000 objects at once.

import { pack } from '../../../shared/bus/control.ts'
import type { DefinitionKind } from '../../../shared/definitions/definitions.ts'
import { definitionKinds } from '../../../shared/definitions/definitions.ts'
import { DefinitionsError, faultsMax } from '../../../shared/definitions/faults.ts'
import type { ReadDefinitions } from '../../../shared/definitions/reader.ts'
import type { UploadedBody } from './body-reader.ts'
import { readBody } from './body-reader.ts'

/** Some records of one kind: the result of `pack`. */
export interface PackedPart {
  readonly kind: DefinitionKind
  readonly records: Uint8Array
}

export type PackedUpload =
  | { readonly problem: string }
  | {
      readonly problem?: undefined
      readonly parts: readonly PackedPart[]
      readonly rest: Omit<ReadDefinitions, 'definitions'>
      readonly redirect: string | undefined
    }

const recordsPerPart = 100

export async function readPacked(body: UploadedBody): Promise<PackedUpload> {
  try {
    const { file, redirect } = await readBody(body)
    const { definitions, ...rest } = file
    const parts = definitionKinds.flatMap((kind) => {
      const records = definitions[kind]
      return Array.from({ length: Math.ceil(records.length / recordsPerPart) }, (_, index) => {
        const from = index * recordsPerPart
        // Copied, because the result of msgpack is a part of a larger buffer.
        return { kind, records: new Uint8Array(pack(records.slice(from, from + recordsPerPart))) }
      })
    })
    return { parts, rest: { ...rest, faults: rest.faults.slice(0, faultsMax) }, redirect }
  } catch (error) {
    if (error instanceof DefinitionsError) return { problem: error.message }
    throw error
  }
}
