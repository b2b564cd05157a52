// Searches the messages of a queue, and chooses among those that are shown.

import type { VNode } from 'preact'
import type { MessageChoice } from '../../parts/message-list.tsx'
import { count, counted } from '../../parts/numbers.ts'
import type { Browsing, Shown } from './browsing.ts'

type Ids = ReadonlySet<string>

export function choiceOf(chosen: Ids, choose: (chosen: Ids) => void): MessageChoice {
  return {
    chosen,
    toggle(id) {
      const next = new Set(chosen)
      if (!next.delete(id)) next.add(id)
      choose(next)
    },
  }
}

export function matchesText(matches: number): string {
  return `${count(matches)} ${matches === 1 ? 'match' : 'matches'}`
}

export function MessageSearch({ browsing }: { readonly browsing: Browsing }): VNode {
  const { isBusy, look, shown, stop } = browsing
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    look(String(new FormData(event.currentTarget as HTMLFormElement).get('search')))
  }
  return (
    <form class="message-tools" onSubmit={submit}>
      <input
        type="search"
        name="search"
        aria-label="Search all messages"
        placeholder="Text in a body, an id or a header"
        onInput={(event) => event.currentTarget.value === '' && shown?.search && look('')}
      />
      <button type="submit" class="button">
        Search
      </button>
      <span class="quiet" role="status">
        {shown?.search && searchText(shown, isBusy)}
      </span>
      {isBusy && shown?.search && !shown.isComplete && (
        <button type="button" class="button small" onClick={stop}>
          Stop searching
        </button>
      )}
    </form>
  )
}

function searchText({ isComplete, matches, scanned, total }: Shown, isBusy: boolean): string {
  if (isComplete) return `${matchesText(matches)} among ${counted(scanned, 'message')}`
  const part = `${matchesText(matches)} in ${count(scanned)} of ${counted(total, 'message')}`
  return `${isBusy ? 'Searching' : 'Not finished'}: ${part}`
}

interface ChooseProps {
  readonly shown: Shown
  readonly chosen: Ids
  choose(chosen: Ids): void
}

export function ChooseAll({ choose, chosen, shown }: ChooseProps): VNode {
  const { items, matches, search, total } = shown
  const ids = items.flatMap(({ id }) => id ?? [])
  const areAll = ids.length > 0 && ids.every((id) => chosen.has(id))
  const all = search === '' ? total : matches
  const part = items.length < all ? `${count(items.length)} of ` : ''
  return (
    <div class="message-tools">
      <label class="check">
        <input
          type="checkbox"
          checked={areAll}
          onChange={() => choose(new Set(areAll ? [] : ids))}
        />
        {chosen.size > 0
          ? `${count(chosen.size)} chosen`
          : part + counted(Math.max(all, items.length), 'message')}
      </label>
    </div>
  )
}
