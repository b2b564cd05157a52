// Tells whether a permission allows every name that the pattern of a policy can ever match. It errs on the safe side:
// for patterns that it cannot judge, the answer is no.

import { compileAccessPattern, compilePattern } from './name-matcher.ts'

/** A pattern for one name alone. */
const oneName = /^\^((?:[\w:/@ -]|\\[.-])+)\$$/

/** A text, and a group of endings. The matcher of such a list does not know its prefix. */
const withEndings = /^\^((?:[\w:/@ -]|\\\.)+)\([^()]*\)\$?$/

export function coversPattern(permission: string, pattern: string): boolean {
  // An empty permission grants nothing, whereas an empty pattern matches everything.
  if (permission === '') return false
  if (permission === pattern) return true
  const name = oneName.exec(pattern)?.[1]
  if (name !== undefined) return matches(permission, name.replaceAll('\\', ''))
  const matcher = compilePattern(pattern)
  if ('problem' in matcher) return coversPrefix(permission, '')
  const prefix = withEndings.exec(pattern)?.[1]?.replaceAll('\\', '') ?? matcher.prefix
  return coversPrefix(permission, prefix)
}

/** Flags, look-aheads, negated and named classes, and escapes that could match a line break or look at its sides. */
const opaque = /\(\?(?!:)|\[[\]^:]|\\[^\p{P}\p{S}dw]|\p{Cc}/u

/**
 * A line break stands for whatever follows the prefix, and `.*` is made the only thing that can match it. So a match
 * either ends before it, or passes it by a `.*` that would take any other text too.
 */
function coversPrefix(permission: string, prefix: string): boolean {
  if (opaque.test(permission)) return false
  const widened = permission.replaceAll(/\\.|\[(?:\\.|[^\\\]])*\]|\.\*/g, (token) =>
    token === '.*' ? '(?s:.*)' : token,
  )
  return matches(widened, `${prefix}\n`)
}

function matches(permission: string, name: string): boolean {
  const matcher = compileAccessPattern(permission)
  return !('problem' in matcher) && matcher.test(name)
}
