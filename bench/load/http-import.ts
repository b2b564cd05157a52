/** One definitions file with many queues, imported by the HTTP API. The queues stay. */

import { ask } from './http-api.ts'
import type { LoadOptions } from './options.ts'
import type { Counters, LoadResult } from './result.ts'
import { resultBetween, usageNow } from './result.ts'

/** `seconds` of the result is how long the import has taken; each queue counts as published. */
export async function runHttpImport(options: LoadOptions): Promise<LoadResult> {
  const { run, vhost } = options
  const queues = Array.from({ length: options.queues }, (_, index) => {
    return { vhost, name: `${run}.${index}`, durable: true, auto_delete: false, arguments: {} }
  })
  const before = countersAt(0)
  await ask(options, 'POST', 'definitions', { queues })
  return resultBetween(options.mode, before, countersAt(queues.length), 0, undefined)
}

function countersAt(published: number): Counters {
  return { usage: usageNow(), delivered: 0, published, confirmed: 0, bytesRead: 0 }
}
