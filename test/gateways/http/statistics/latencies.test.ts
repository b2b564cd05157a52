import { Worker } from 'node:worker_threads'
import { expect, onTestFinished, test } from 'vitest'
import { LatencyReader } from '../../../../gateways/http/statistics/latencies.ts'
import { CounterTable, createCounters } from '../../../../shared/statistics/counter-table.ts'
import {
  addLatency,
  LatencyColumn,
  nodeLatencyLayout,
  queueLatencyLayout,
} from '../../../../shared/statistics/latency.ts'

type Periods = Record<'last_minute' | 'since_start', { readonly count: number }>

test('both periods end at the same moment, although a shard goes on counting', () => {
  const latencies = createCounters(nodeLatencyLayout, 1)
  const table = new CounterTable(latencies)
  const queueLatencies = createCounters(queueLatencyLayout, 1)
  const reader = new LatencyReader([{ latencies, queueLatencies }], 0, 0)
  addLatency(table.values, table.open(1) + LatencyColumn.deliver, 0.5, 1)
  const workerData = { values: table.values, bucket: table.values.lastIndexOf(1) }
  const count = `const { values, bucket } = require('node:worker_threads').workerData
    for (;;) values[bucket]++`
  const shard = new Worker(count, { eval: true, workerData, execArgv: [] })
  onTestFinished(async () => void (await shard.terminate()))

  for (const seen = new Set<number>(); seen.size < 100;) {
    const periods = (reader.ofNode() as Record<string, Periods>)['publish_to_deliver'] as Periods
    expect(periods.last_minute.count).toBe(periods.since_start.count)
    seen.add(periods.since_start.count)
  }
})
