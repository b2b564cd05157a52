/** Tables of results, and the lines that say what was measured where. */

import { cpus, release, totalmem, type } from 'node:os'
import type { Broker } from '../peers/broker.ts'
import { formatCpu, formatRatio, formatValue } from './format.ts'
import type { Row } from './measure.ts'

/** The head and the cells of a table, without the columns that no row fills. `labels` begin with Warren's. */
export function cellsOf(rows: readonly Row[], labels: readonly string[]): string[][] {
  const [ours = '', ...theirs] = labels
  // A scenario that compares two settings of Warren needs a second column even without peers.
  const others = theirs.length === 0 ? [''] : theirs
  const head = ['scenario', ours, ...others, 'spread', 'CPU each', 'client']
  const lines = rows.map(({ figures, generatorCpuShare, metric: { title, unit }, spread }) => {
    const [first, ...rest] = figures
    const isOfVariants = first?.label !== ours
    const columns = others.map((label, i) =>
      isOfVariants ? rest[i] : rest.find((figure) => figure.label === label),
    )
    return [
      isOfVariants ? `${title} (${figures.map(({ label }) => label).join(' / ')})` : title,
      formatValue(first?.value, unit),
      ...columns.map((figure) =>
        figure === undefined || Number.isNaN(figure.value)
          ? '-'
          : `${formatValue(figure.value, unit)} (${formatRatio(figure.ratio)})`,
      ),
      spread === undefined ? '' : `± ${Math.round(spread * 100)} %`,
      formatCpu(figures.map(({ brokerUs }) => brokerUs ?? Number.NaN)),
      generatorCpuShare ? `${Math.round(generatorCpuShare * 100)} %` : '',
    ]
  })
  const isFilled = (column: number): boolean => lines.some((line) => /\d/.test(line[column] ?? ''))
  return [head, ...lines].map((line) => line.filter((_, column) => column < 2 || isFilled(column)))
}

/** A Markdown table, padded so that it also reads well in a terminal. */
export function renderTable(rows: readonly Row[], labels: readonly string[]): string {
  const [head = [], ...lines] = cellsOf(rows, labels)
  const widths = head.map((_, i) => Math.max(3, ...[head, ...lines].map((l) => l[i]?.length ?? 0)))
  const render = (cells: readonly string[]): string =>
    `| ${cells.map((cell, i) => (i === 0 ? cell.padEnd(widths[i] ?? 0) : cell.padStart(widths[i] ?? 0))).join(' | ')} |`
  const rule = widths.map((width, i) => (i === 0 ? '-'.repeat(width) : `${'-'.repeat(width - 1)}:`))
  return [head, rule, ...lines].map(render).join('\n')
}

/** One line per broker: version and start-up time. */
export function renderBroker(broker: Broker): string {
  const start =
    broker.startMs === undefined ? '' : `, accepts after ${Math.round(broker.startMs)} ms`
  return `${broker.label}: ${broker.version}${start}`
}

/** Processor, memory, system, Node. */
export function describeMachine(): string {
  const processors = cpus()
  const model = processors[0]?.model.trim() ?? 'unknown processor'
  const memory = Math.round(totalmem() / 2 ** 30)
  const kernel = release().split('-')[0]
  return `${processors.length} x ${model}, ${memory} GiB, ${type()} ${kernel}, Node.js ${process.versions.node}`
}
