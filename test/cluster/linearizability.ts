// Checks that what clients were told about one exchange fits some order of their requests, in which each takes
// effect at one moment between its start and its answer.

/** The type of the exchange. */
type State = 'direct' | 'fanout' | 'absent'

export interface Operation {
  /** A type stands for a declaration with that type, and `absent` for a deletion. */
  readonly request: State | 'check'
  readonly start: number
  /** Without an answer, the request may take effect at any later time, or never. */
  answer?: { readonly ok: boolean; readonly at: number }
}

export function isLinearizable(history: readonly Operation[]): boolean {
  const tried = new Set<string>()
  const search = (state: State, left: readonly Operation[]): boolean => {
    const firstAnswer = Math.min(...left.flatMap(({ answer }) => answer?.at ?? []))
    if (firstAnswer === Number.POSITIVE_INFINITY) return true
    const key = `${state} ${left.map((each) => history.indexOf(each))}`
    if (tried.has(key)) return false
    tried.add(key)
    return left.some(({ request, start, answer }, index) => {
      const ok = succeeds(request, state)
      if (start > firstAnswer || answer?.ok === !ok) return false
      return search(ok && request !== 'check' ? request : state, left.toSpliced(index, 1))
    })
  }
  return search('absent', history)
}

function succeeds(request: Operation['request'], state: State): boolean {
  if (request === 'check') return state !== 'absent'
  return request === 'absent' || state === 'absent' || request === state
}
