// Memory or disk run short, so publishers are blocked.

import { NodeWord } from '../../../shared/bus/link.ts'
import { clientProtocols } from '../../../shared/statistics/client-protocols.ts'
import { ProtocolColumn } from '../../../shared/statistics/columns.ts'
import { nodesWithAlarm } from '../cluster.ts'
import type { Problem } from './problem.ts'
import type { AlarmName, Watch } from './watch.ts'
import { count } from './words.ts'

export function findAlarms(watch: Watch): Problem[] {
  return [...watch.alarms].flatMap(([alarm, since]) =>
    nodesWithAlarm(watch.api.host, alarm).map((name) => ({
      code: `${alarm}_alarm`,
      severity: 'critical',
      text: `${reasonFor(watch, alarm)}, so ${blocked(watch)}`,
      object: { type: 'node', name },
      since,
      remedy: { text: remedies[alarm] },
    })),
  )
}

const remedies: Readonly<Record<AlarmName, string>> = {
  memory: 'Consume messages, delete what nobody needs, or raise vm_memory_high_watermark.',
  disk: 'Free some disk space, consume messages, or lower disk_free_limit.',
}

function reasonFor({ api }: Watch, alarm: AlarmName): string {
  if (alarm === 'memory') return 'The node uses more memory than it may'
  const refused = Atomics.load(api.host.port.nodeWords, NodeWord.failingLogs) > 0
  return refused
    ? 'The disk refuses what the node writes'
    : 'The node has too little free disk space'
}

/** Who has to wait. */
function blocked({ api }: Watch): string {
  const publishers = clientProtocols.reduce(
    (sum, _, index) =>
      sum + api.statistics.protocolCounters(index).value(ProtocolColumn.publishers),
    0,
  )
  if (publishers === 0) return 'nobody can publish.'
  return `${count(publishers, 'publisher')} ${publishers === 1 ? 'is' : 'are'} blocked.`
}
