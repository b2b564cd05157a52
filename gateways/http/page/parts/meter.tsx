// How much of something is used.

import type { VNode } from 'preact'

interface Props {
  readonly label: string
  readonly value: number
  /** What there is. */
  readonly max: number
  /** Both in words. */
  readonly text: string
  readonly isBad?: boolean
}

/** From this part on, one should look after it. */
const highFrom = 0.8

export function Meter({ label, text, ...bar }: Props): VNode {
  return (
    <div class="meter">
      <span>{label}</span>
      <span class="quiet">{text}</span>
      <MeterBar {...bar} />
    </div>
  )
}

export function MeterBar({ isBad = false, max, value }: Omit<Props, 'label' | 'text'>): VNode {
  const part = max > 0 ? Math.min(1, value / max) : 0
  const tone = isBad ? 'bad' : part >= highFrom ? 'warning' : ''
  return (
    <div class={`meter-bar ${tone}`} aria-hidden="true">
      <div style={{ width: `${part * 100}%` }} />
    </div>
  )
}
