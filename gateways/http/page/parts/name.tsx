// Texts that strangers have chosen: names, keys, headers. Characters that nobody would see, or that change
// the direction of what follows, are shown by their numbers.

import type { VNode } from 'preact'

const unseen = /([\p{Cc}\p{Cf}\p{Zl}\p{Zp}])/u

export function Name({ text }: { readonly text: string }): VNode {
  const parts = text.split(unseen)
  return (
    <bdi class="name" title={text}>
      {parts.map((part, index) =>
        index % 2 === 1 ? <span class="unseen">{codeOf(part)}</span> : part,
      )}
    </bdi>
  )
}

/** The same for a sentence that may contain names, and for places that take only text. */
export function visible(text: string): string {
  return text.replace(/\p{Cf}/gu, (character) => `[${codeOf(character)}]`)
}

/** U+202E */
function codeOf(character: string): string {
  const code = character.codePointAt(0) ?? 0
  return `U+${code.toString(16).toUpperCase().padStart(4, '0')}`
}
