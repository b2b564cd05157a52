// Merges the pages of several parts (see DelayPlace) into one list of delayed messages, and says where it goes on.

import type { DelayedMessage, DelayPlace, DelayStop } from '../../../shared/bus/delay-commands.ts'
import { badRequest } from '../api-error.ts'

export interface MergedPage<T> {
  readonly items: readonly T[]
  /** What to give as `from` to go on; undefined: that was all. */
  readonly next: string | undefined
}

/** `after` is where the parts have begun. */
export function mergeDelayed<T extends DelayedMessage>(
  found: readonly T[],
  stops: readonly DelayStop[],
  after: readonly DelayPlace[],
  limit: number,
): MergedPage<T> {
  // A part that has stopped early may have messages that are due before the later ones of the others.
  const horizon = Math.min(...stops.filter(({ hasMore }) => hasMore).map(({ dueAt }) => dueAt))
  const sorted = found.toSorted((one, other) => one.dueAt - other.dueAt)
  const items = sorted.filter(({ dueAt }) => dueAt <= horizon).slice(0, limit)
  const left = sorted.slice(items.length)
  if (left.length === 0 && horizon === Number.POSITIVE_INFINITY) return { items, next: undefined }
  const unfinished = new Set(left.map(({ place }) => place.part))
  const reached = [
    ...after,
    ...items.map(({ place }) => place),
    ...stops.map(({ place }) => place).filter(({ part }) => !unfinished.has(part)),
  ]
  const latest = new Map(reached.map((place) => [place.part, place]))
  const texts = [...latest.values()].map(({ due, part, position }) => `${part}_${due}_${position}`)
  return { items, next: texts.length === 0 ? undefined : texts.join('~') }
}

/** The reverse of `next` in a merged page. */
export function placesOf(text: string | undefined): DelayPlace[] {
  return (text ? text.split('~') : []).map((each) => {
    const [, part, due, position] = /^([\da-f]+)_([^_]+)_(\d+)$/.exec(each) ?? []
    if (part === undefined || Number.isNaN(Number(due)))
      throw badRequest('from has to be what an earlier answer has told as next')
    return { part, due: Number(due), position: Number(position) }
  })
}
