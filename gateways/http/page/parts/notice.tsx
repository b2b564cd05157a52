// What one has to be told: errors beside the place where they happened, what to do where nothing is yet,
// and short notes that something was done.

import { signal } from '@preact/signals'
import type { ComponentChildren, VNode } from 'preact'
import { visible } from './name.tsx'

/** Why something did not work. Shows nothing without an error. */
export function ErrorNotice({ error }: { readonly error: Error | undefined }): VNode | null {
  if (error === undefined) return null
  return (
    <p class="notice bad" role="alert">
      {visible(error.message)}
    </p>
  )
}

interface EmptyProps {
  readonly title: string
  /** The next step. */
  readonly children?: ComponentChildren
}

export function EmptyState({ children, title }: EmptyProps): VNode {
  return (
    <div class="empty">
      <p class="empty-title">{visible(title)}</p>
      {children}
    </div>
  )
}

const shownMs = 5000
const notes = signal<readonly string[]>([])

/** Says for a few seconds that something was done. */
export function say(text: string): void {
  notes.value = [...notes.value, text]
  setTimeout(() => {
    notes.value = notes.value.slice(1)
  }, shownMs)
}

export function Notes(): VNode {
  return (
    <div class="notes" role="status">
      {notes.value.map((text) => (
        <p key={text}>{visible(text)}</p>
      ))}
    </div>
  )
}
