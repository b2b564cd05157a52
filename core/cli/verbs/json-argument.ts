// Parses arguments that are JSON.

import { hideUrlSecrets } from '../../../shared/redaction.ts'
import { CliError, exitCodes } from '../errors.ts'

export function parseJson(text: string, what: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    throw new CliError(`${what} is no valid JSON: ${hideUrlSecrets(text)}`, exitCodes.data)
  }
}
