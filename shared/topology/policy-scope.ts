// Checks the fields of a policy that say what it applies to.

import type { ApplyTo } from '../bus/commands.ts'
import { anyOf, wrongValue } from '../message/wrong-value.ts'
import { compileSearchPattern } from './name-matcher.ts'

export const applyToNames: readonly ApplyTo[] = [
  'all',
  'queues',
  'classic_queues',
  'quorum_queues',
  'streams',
  'exchanges',
]

/** A sentence for each of them that is wrong. */
export function scopeProblems(pattern: unknown, applyTo: unknown, priority: unknown): string[] {
  return [
    typeof priority === 'number' ? undefined : wrongValue('the priority', 'a number', priority),
    patternProblem(pattern),
    applyToNames.some((name) => name === applyTo)
      ? undefined
      : wrongValue('the field apply-to', anyOf(applyToNames), applyTo),
  ].filter((problem) => problem !== undefined)
}

function patternProblem(pattern: unknown): string | undefined {
  if (typeof pattern !== 'string') return wrongValue('the pattern', 'a text', pattern)
  const compiled = compileSearchPattern(pattern)
  if (!('problem' in compiled)) return undefined
  return `the pattern is no valid regular expression: ${compiled.problem}`
}
