// Parses arguments that are JSON.

import { parseKeepingLongs } from '../../../shared/exact-json.ts'
import { CliError, exitCodes } from '../errors.ts'

export function parseJson(text: string, what: string): unknown {
  try {
    return parseKeepingLongs(text)
  } catch {
    // The text is not quoted, since it may have a password.
    throw new CliError(
      `${what} is no valid JSON: check that the shell has kept its double quotes`,
      exitCodes.data,
    )
  }
}
