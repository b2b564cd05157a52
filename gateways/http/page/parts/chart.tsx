// Lines over time. Charts of one page move together: what one points at is shown by all, and dragging
// chooses a range.

import type { VNode } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type uPlot from 'uplot'
import { clock } from './numbers.ts'

export interface Line {
  readonly label: string
  /** Which of the colours in the styles: `--line-1` and so on. */
  readonly colour: 1 | 2 | 3 | 4 | 5
  /** Undefined: nothing is known of that time. */
  readonly values: readonly (number | undefined)[]
}

interface Props {
  readonly title: string
  /** Seconds since 1970, the earliest first; one for each value. */
  readonly times: readonly number[]
  readonly lines: readonly Line[]
  /** Writes a value. */
  text(value: number): string
}

const height = 170

export function Chart({ lines, text, times, title }: Props): VNode {
  const place = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot | undefined>(undefined)
  const [pointed, setPointed] = useState<number | undefined>()
  const [isZoomed, setZoomed] = useState(false)
  const shape = lines.map(({ colour, label }) => `${label}${colour}`).join()
  const values = [times, ...lines.map((line) => line.values)] as uPlot.AlignedData
  const latest = useRef(values)
  latest.current = values
  const showLatest = (): void => plot.current?.setData(latest.current)

  useEffect(() => {
    const element = place.current
    if (element === null) return
    return keepPlot(
      element,
      (created) => {
        plot.current = created
      },
      (width) => optionsOf({ lines, text, width, point: setPointed, zoom: setZoomed }),
      () => latest.current,
    )
  }, [shape])

  useEffect(() => {
    // While somebody looks at a range, it stays. An effect runs a frame after its render, so `isZoomed`
    // would miss a range that was chosen in between.
    if (plot.current !== undefined && !hasRange(plot.current)) showLatest()
  }, [times, lines, isZoomed])

  // The pointer is over what is drawn, which is not the latest while a range is held.
  const [shownTimes = [], ...shown] = pointed === undefined ? values : (plot.current?.data ?? [])
  const at = pointed ?? times.length - 1
  return (
    <figure class="chart">
      <figcaption>
        <h3>{title}</h3>
        <ul>
          {lines.map(({ colour, label }, index) => (
            <li key={label} class={`line-${colour}`}>
              {label} <b>{typeof shown[index]?.[at] === 'number' ? text(shown[index][at]) : '–'}</b>
            </li>
          ))}
          {pointed !== undefined && (
            <li class="time">{clock((shownTimes[pointed] ?? 0) * 1000)}</li>
          )}
        </ul>
        {isZoomed && (
          <button type="button" class="button small" onClick={showLatest}>
            Reset zoom
          </button>
        )}
      </figcaption>
      <div class="plot" ref={place} aria-hidden="true" />
    </figure>
  )
}

/** Whether a range was chosen by dragging. */
function hasRange({ data, scales }: uPlot): boolean {
  const [times] = data
  const { max, min } = scales['x'] ?? {}
  if (min === undefined || max === undefined || min === null || max === null) return false
  return min > (times[0] ?? min) || max < (times.at(-1) ?? max)
}

/** Draws the chart, and again when the place or the colours become others. Returns what ends it. */
function keepPlot(
  element: HTMLElement,
  onCreated: (plot: uPlot | undefined) => void,
  optionsFor: (width: number) => uPlot.Options,
  data: () => uPlot.AlignedData,
): () => void {
  let plot: uPlot | undefined
  let isEnded = false
  const draw = async (): Promise<void> => {
    const { default: Plot } = await import('uplot')
    // Each chart is drawn in a task of its own, so that input is handled in between.
    await new Promise((resolve) => setTimeout(resolve))
    if (isEnded) return
    plot?.destroy()
    plot = new Plot(optionsFor(element.clientWidth), data(), element)
    onCreated(plot)
  }
  void draw()
  const observer = new ResizeObserver(() => plot?.setSize({ width: element.clientWidth, height }))
  observer.observe(element)
  const scheme = matchMedia('(prefers-color-scheme: dark)')
  const redraw = (): void => void draw()
  scheme.addEventListener('change', redraw)
  return () => {
    isEnded = true
    observer.disconnect()
    scheme.removeEventListener('change', redraw)
    plot?.destroy()
    onCreated(undefined)
  }
}

interface OptionSource extends Pick<Props, 'lines' | 'text'> {
  readonly width: number
  point(index: number | undefined): void
  zoom(isZoomed: boolean): void
}

function optionsOf({ lines, point, text, width, zoom }: OptionSource): uPlot.Options {
  const style = getComputedStyle(document.documentElement)
  const colour = (name: string): string => style.getPropertyValue(name).trim()
  const axis = {
    stroke: colour('--text-quiet'),
    grid: { stroke: colour('--grid'), width: 1 },
    ticks: { show: false },
    font: `11px ${colour('--font')}`,
  }
  return {
    width,
    height,
    legend: { show: false },
    padding: [8, 24, 0, 0],
    cursor: { sync: { key: 'page' }, points: { size: 6 }, y: false },
    scales: { y: { range: (_, __, max) => [0, Math.max(1, max * 1.1)] } },
    axes: [
      {
        ...axis,
        size: 26,
        space: 70,
        values: (_, splits, __, ___, step) => splits.map((at) => clock(at * 1000, step < 60)),
      },
      { ...axis, size: 66, space: 36, values: (_, splits) => splits.map(text) },
    ],
    series: [
      {},
      ...lines.map((line) => ({
        label: line.label,
        stroke: colour(`--line-${line.colour}`),
        width: 1.75,
        points: { show: false },
      })),
    ],
    hooks: {
      setCursor: [({ cursor }) => point(cursor.idx ?? undefined)],
      setScale: [(plot) => zoom(hasRange(plot))],
    },
  }
}
