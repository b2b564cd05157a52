import { parseArgs } from 'node:util'
import { exitOnSignals } from '../peers/broker.ts'
import { answerHelp } from '../runner/help.ts'
import { Progress } from '../runner/progress.ts'
import { renderTable } from '../runner/report.ts'
import { clusterWarmup, measureClusters } from './measure.ts'

answerHelp(`Measures three nodes of Warren beside three of RabbitMQ, if it is found (see bench/peers/rabbitmq.ts).

  node dist/bench/cluster/main.js [--only PATTERN] [--rounds 3] [--seconds 3] [--warmup ${clusterWarmup}] [--alone] [--set key=value]

PATTERN is matched against the titles in bench/cluster/rows.ts.
With --versus key=value, a second cluster of Warren with that setting on top takes the place of RabbitMQ.
With --against-build FOLDER, that cluster runs the build of another checkout.`)

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '3' },
    warmup: { type: 'string', default: String(clusterWarmup) },
    set: { type: 'string', multiple: true, default: [] },
    versus: { type: 'string', multiple: true, default: [] },
    'against-build': { type: 'string' },
    alone: { type: 'boolean', default: false },
  },
})

exitOnSignals()
const { versus: settings, 'against-build': checkout } = values
const hasSecond = settings.length > 0 || checkout !== undefined
const { rows, failures } = await measureClusters(
  {
    only: new RegExp(values.only),
    rounds: Number(values.rounds),
    seconds: Number(values.seconds),
    warmup: Number(values.warmup),
    settings: values.set,
    peer: hasSecond ? { settings, checkout } : values.alone ? 'none' : 'auto',
  },
  new Progress(),
)
console.log(renderTable(rows, rows[0]?.figures.map(({ label }) => label) ?? []))
// The connection to JetStream would be opened again for ever.
process.exit(failures.length === 0 ? 0 : 1)
