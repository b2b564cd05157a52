import { expect, test } from 'vitest'
import { rows as clusterTitles } from '../../../bench/cluster/rows.ts'
import type { Broker } from '../../../bench/peers/broker.ts'
import { renderChart } from '../../../bench/runner/chart.ts'
import { formatValue } from '../../../bench/runner/format.ts'
import type { Row } from '../../../bench/runner/measure.ts'
import { parseRunnerOptions } from '../../../bench/runner/options.ts'
import { renderPage } from '../../../bench/runner/page.ts'
import { renderTable } from '../../../bench/runner/report.ts'
import { clusterRows, sections } from '../../../bench/runner/sections.ts'
import { allScenarios } from '../../../bench/scenarios/all.ts'

const target = { host: '127.0.0.1', port: 1, user: '', password: '', vhost: '/' }

function broker(label: string): Broker {
  const stop = (): Promise<void> => Promise.resolve()
  const restart = (): Promise<number> => Promise.resolve(300)
  return {
    label,
    version: '1',
    target,
    startMs: 300,
    megabytes: () => undefined,
    lastWords: () => '',
    restart,
    stop,
  }
}

const rows: readonly Row[] = [
  {
    scenario: 'throughput-16b',
    metric: {
      id: 'rate',
      title: '16 B & more',
      unit: 'msg/s',
      better: 'more',
    },
    figures: [
      { label: 'Warren', value: 1_920_000, ratio: 1 },
      { label: 'Peer', value: 48_000, ratio: 40 },
      { label: 'Other', value: 960_000, ratio: 2 },
    ],
    generatorCpuShare: 0.41,
  },
  {
    scenario: 'latency',
    metric: { id: 'p99', title: 'p99', unit: 'us', better: 'less' },
    figures: [{ label: 'Warren', value: 310, ratio: 1 }],
    generatorCpuShare: 0,
  },
]

test('figures have three digits and a unit', () => {
  expect(formatValue(1_923_456, 'msg/s')).toBe('1.92 M msg/s')
  expect(formatValue(45_123, 'msg/s')).toBe('45.1 k msg/s')
  expect(formatValue(310.4, 'us')).toBe('310 us')
  expect(formatValue(2400, 'us')).toBe('2.40 ms')
  expect(formatValue(0.032, 'x')).toBe('0.032 x')
  expect(formatValue(undefined, 's')).toBe('-')
})

test('the table lines up, and has no column that is empty', () => {
  const lines = renderTable(rows, ['Warren', 'Peer']).split('\n')
  expect(lines).toHaveLength(4)
  expect(new Set(lines.map((line) => line.length)).size).toBe(1)
  expect(lines[2]).toContain('1.92 M msg/s | 48.0 k msg/s (40.0 x) |   41 % |')
  expect(renderTable(rows.slice(1), ['Warren', 'Peer'])).not.toContain('Peer')
})

test('the page has the figures of one run under their headings, and says what failed', () => {
  const page = renderPage({
    rows,
    failures: [{ scenario: 'stream-many', label: 'Peer', text: 'no answer' }],
    brokers: [broker('Warren'), broker('Peer')],
    programs: ['amqplib 2'],
    command: 'npm run bench',
    options: { rounds: 3, seconds: 2, warmup: 1 },
  })
  expect(page.match(/(?<=^## ).*/gm)).toEqual(['Method', 'Highest rates', 'Not measured'])
  expect(page).toContain('| 16 B & more | 1.92 M msg/s | 48.0 k msg/s (40.0 x) | 41 % |')
  expect(page).toContain('- stream-many, Peer: no answer')
})

test('the page names scenarios that are there', () => {
  const names = allScenarios.map(({ name }) => name)
  const shown = sections.flatMap(({ scenarios }) => scenarios)
  expect(shown.filter((name) => !names.includes(name))).toEqual(['cluster'])
  expect(Object.keys(clusterTitles).filter((title) => clusterRows.test(title))).toHaveLength(6)
})

test('the chart draws the ratio to the best peer, and escapes its texts', () => {
  const svg = renderChart(rows, 'a < b')
  expect(svg).toContain('16 B &amp; more')
  expect(svg).toContain('>2.00 x Other<')
  expect(svg).toContain('a &lt; b')
  expect(svg).not.toContain('>p99<')
})

test('a quick run needs no peer and writes nothing, a full run does', () => {
  const quick = parseRunnerOptions(['--quick'], '/out')
  expect(quick.peer).toEqual({ kind: 'none' })
  expect(quick.out).toBeUndefined()
  const full = parseRunnerOptions([], '/out')
  expect(full.peer).toEqual({ kind: 'auto' })
  expect(full.out).toBe('/out')
  expect(parseRunnerOptions(['--only', 'x'], '/out').out).toBeUndefined()
  expect(parseRunnerOptions(['--against-build', '../before'], '/out').out).toBeUndefined()
  const named = parseRunnerOptions(['--peer', '127.0.0.1:5673'], '/out').peer
  expect(named).toEqual({ kind: 'attach', host: '127.0.0.1', port: 5673 })
  const build = parseRunnerOptions(['--against-build', '../before'], '/out').peer
  expect(build).toEqual({ kind: 'build', folder: '../before' })
  expect(() => parseRunnerOptions(['--rounds', '0'], '/out')).toThrow('--rounds')
  const two = ['--peer', 'none', '--against-build', '../before']
  expect(() => parseRunnerOptions(two, '/out')).toThrow('exclude each other')
})

test('every scenario has a name of its own and a title for each figure', () => {
  const names = allScenarios.map(({ name }) => name)
  expect(new Set(names).size).toBe(names.length)
  for (const { metrics } of allScenarios) expect(metrics.length).toBeGreaterThan(0)
})
