// What is wrong with a definitions file. A file with a fault is not imported, not even in part.

/** A definitions file cannot be used. The message says what is wrong, and where. */
export class DefinitionsError extends Error {
  override readonly name = 'DefinitionsError'
}

/** What the checks of a file have found, one line each. */
export interface Findings {
  readonly faults: readonly string[]
  /** What is left out or has no effect, while the rest can be imported. */
  readonly warnings: readonly string[]
}

/** One mistake of a script can spoil 100,000 entries, and nobody reads that many lines. */
export const faultsMax = 1000

/** A line for each fault, and a last one that says what follows from them. */
export function faultsText(faults: readonly string[]): string {
  const lines = faults
    .slice(0, faultsMax)
    .map((fault) => fault.split('\n').filter(Boolean).join(' '))
  const more = faults.length >= faultsMax ? ` Only the first ${faultsMax} faults are listed.` : ''
  return [...lines, `Nothing was changed.${more}`].join('\n')
}
