// Reads the body of a request as a definitions file: JSON, YAML, or the form of a web page with such a file.

import { DefinitionsError } from '../../../shared/definitions/faults.ts'
import { decodeFile, parseFileText } from '../../../shared/definitions/file-text.ts'
import type { ReadDefinitions } from '../../../shared/definitions/reader.ts'
import { readDefinitions } from '../../../shared/definitions/reader.ts'
import type { SystemExchange } from '../../../shared/topology/system-exchanges.ts'

export interface UploadedBody {
  readonly bytes: Uint8Array
  /** The header of that name. */
  readonly contentType: string
  /** Everything is for this vhost, whatever the file says; undefined: the file is for the node. */
  readonly vhost: string | undefined
  readonly system?: readonly SystemExchange[]
}

export interface Upload {
  readonly file: ReadDefinitions
  /** The page that the form wants to be shown afterwards; undefined: none. */
  readonly redirect: string | undefined
}

/** Only pages of this server, so that no form can lead its user elsewhere. */
const ownPage = /^(?![\w+.-]*:|[\\/]{2})[\x21-\x7e]*$/

/** Throws a DefinitionsError if the file cannot be used. */
export async function readBody({
  bytes,
  contentType,
  vhost,
  system,
}: UploadedBody): Promise<Upload> {
  if (!contentType.startsWith('multipart/form-data')) {
    return {
      file: readDefinitions(await parseFileText(decodeFile(bytes)), vhost, system),
      redirect: undefined,
    }
  }
  const form = await formOf(bytes, contentType)
  const file = form.get('file')
  const redirect = form.get('redirect')
  if (file === null) throw new DefinitionsError("the form has no field 'file'")
  const text = typeof file === 'string' ? file : decodeFile(await file.bytes())
  return {
    file: readDefinitions(await parseFileText(text), vhost, system),
    redirect: typeof redirect === 'string' && ownPage.test(redirect) ? redirect : undefined,
  }
}

async function formOf(bytes: Uint8Array, type: string): Promise<FormData> {
  try {
    const response = new Response(new Uint8Array(bytes), { headers: { 'content-type': type } })
    return await response.formData()
  } catch {
    throw new DefinitionsError('the form cannot be read')
  }
}
