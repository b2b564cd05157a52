// The command palette: `/` or ctrl-K, some letters of a name, and Enter lead to every page, queue, exchange
// or user.

import { signal } from '@preact/signals'
import type { VNode } from 'preact'
import { useEffect, useId, useRef, useState } from 'preact/hooks'
import { Dialog } from '../parts/dialog.tsx'
import { Name, visible } from '../parts/name.tsx'
import type { Finding } from './palette-sources.ts'
import { findAll, findPlaces } from './palette-sources.ts'
import { go } from './router.ts'

const isOpen = signal(false)
/** Until somebody has typed on. */
const typingMs = 120

export function PaletteButton(): VNode {
  return (
    <button type="button" class="button search" onClick={() => (isOpen.value = true)}>
      Search <kbd>/</kbd>
    </button>
  )
}

/** Opens the palette by its keys. Returns what ends that. */
export function watchPaletteKeys(): () => void {
  const look = (event: KeyboardEvent): void => {
    const isTyping = (event.target as Element).matches?.('input, textarea, select')
    const isShortcut = event.key === 'k' && (event.ctrlKey || event.metaKey)
    if (!isShortcut && (event.key !== '/' || isTyping)) return
    // A dialog that is open has something to finish.
    if (document.querySelector('dialog[open]') !== null) return
    event.preventDefault()
    isOpen.value = true
  }
  addEventListener('keydown', look)
  return () => removeEventListener('keydown', look)
}

export function Palette(): VNode | null {
  if (!isOpen.value) return null
  return (
    <Dialog title="Go to" onClose={() => (isOpen.value = false)}>
      <Search />
    </Dialog>
  )
}

function Search(): VNode {
  const id = useId()
  const [text, setText] = useState('')
  // By its address, since answers that come late change the order.
  const [picked, pick] = useState<string>()
  const { findings, isComplete } = useFindings(text)
  const chosen = Math.max(
    0,
    findings.findIndex(({ address }) => address === picked),
  )
  const field = useRef<HTMLInputElement>(null)
  const open = (finding: Finding | undefined): void => {
    if (finding === undefined) return
    isOpen.value = false
    go(finding.address)
  }
  /** A quick Enter means the best match for what was typed, which the broker may not have told yet. */
  const enter = async (): Promise<void> => {
    if (isComplete || picked !== undefined) return open(findings[chosen])
    const [best] = await findAll(text)
    if (field.current?.value.trim() === text) open(best)
  }
  const press = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key]
    if (event.key === 'Enter') void enter()
    if (step === undefined || findings.length === 0) return
    event.preventDefault()
    pick(findings.at((chosen + step) % findings.length)?.address)
  }
  return (
    <div class="palette">
      <input
        ref={field}
        type="search"
        list={undefined}
        // biome-ignore lint/a11y/noRedundantRoles: without a list of the browser, it has another role.
        role="combobox"
        aria-label="Page, or part of a name"
        placeholder="Page, or part of a name"
        aria-expanded="true"
        aria-controls={`${id}-found`}
        aria-activedescendant={findings.length === 0 ? undefined : `${id}-${chosen}`}
        spellcheck={false}
        onKeyDown={press}
        onInput={(event) => {
          setText(event.currentTarget.value.trim())
          pick(undefined)
        }}
      />
      <div role="listbox" id={`${id}-found`} aria-label="Found">
        {findings.map((finding, index) => (
          // biome-ignore lint/a11y/useKeyWithClickEvents lint/a11y/useFocusableInteractive: the field has the keys.
          <div
            key={finding.address}
            id={`${id}-${index}`}
            role="option"
            aria-selected={index === chosen}
            onClick={() => open(finding)}
            onPointerMove={() => pick(finding.address)}
          >
            <Name text={finding.name} />
            <span class="quiet">
              {finding.kind}
              {finding.about !== undefined && `, ${visible(finding.about)}`}
              {finding.vhost !== undefined && (
                <>
                  {' in '}
                  <Name text={finding.vhost} />
                </>
              )}
            </span>
          </div>
        ))}
      </div>
      {findings.length === 0 && (
        <p class="quiet">{isComplete ? `Nothing has “${text}” in its name.` : 'Searching…'}</p>
      )}
    </div>
  )
}

/** Pages at once, and names as soon as the broker has found them. Never what was found for another text. */
function useFindings(text: string): { findings: readonly Finding[]; isComplete: boolean } {
  const [found, setFound] = useState<{ text: string; findings: readonly Finding[] }>()
  useEffect(() => {
    const search = new AbortController()
    const timer = setTimeout(() => {
      void findAll(text, search.signal).then((findings) => {
        if (!search.signal.aborted) setFound({ text, findings })
      })
    }, typingMs)
    return () => {
      clearTimeout(timer)
      search.abort()
    }
  }, [text])
  const isComplete = found?.text === text
  return { findings: isComplete ? found.findings : findPlaces(text), isComplete }
}
