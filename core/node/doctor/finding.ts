// What a check of an installation finds.

export interface Finding {
  /** What is `unsafe` makes `warren doctor` fail. `advice` is for what may be intended. */
  readonly severity: 'unsafe' | 'advice'
  /** A name that stays the same, for scripts. */
  readonly code: string
  readonly text: string
  readonly remedy: string
}

export function unsafe(code: string, text: string, remedy: string): Finding {
  return { severity: 'unsafe', code, text, remedy }
}

export function advice(code: string, text: string, remedy: string): Finding {
  return { severity: 'advice', code, text, remedy }
}
