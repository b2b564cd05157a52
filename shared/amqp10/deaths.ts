// How a message has died: the header x-death of AMQP 0-9-1 and the annotation x-opt-deaths of 1.0.

import type { FieldEntry, FieldTable, FieldValue } from '../message/value.ts'
import { clampedCount, fieldOf, integerOf, longField, textField, textOf } from '../message/value.ts'
import { toAmqp10 } from './fields.ts'
import type { AmqpMap, AmqpValue } from './value.ts'
import { entryOf, map, symbol, textOf as textOfAmqp, ulong, utf8 } from './value.ts'

/** The value of x-opt-deaths for one of x-death: most recent first, times in milliseconds. */
export function toAmqp10Deaths(field: FieldValue): AmqpValue {
  const tables = field.type === 'A' ? field.value : []
  const deaths = tables.flatMap((each) => (each.type === 'F' ? [toAmqp10Death(each.value)] : []))
  return { type: 'array', element: 0xd1, value: deaths }
}

/** The value of x-death for one of x-opt-deaths; undefined where it is no array of deaths. */
export function fromAmqp10Deaths(value: AmqpValue): FieldValue | undefined {
  if (value.type !== 'array') return undefined
  const tables: FieldValue[] = []
  for (const each of value.value) {
    if (each.type !== 'map') return undefined
    tables.push({ type: 'F', value: fromAmqp10Death(each.value) })
  }
  return { type: 'A', value: tables }
}

function toAmqp10Death(table: FieldTable): AmqpValue {
  const text = (key: string): AmqpValue => utf8(textOf(fieldOf(table, key)) ?? '')
  const time = fieldOf(table, 'time')
  const at: AmqpValue = time?.type === 'T' ? toAmqp10(time) : { type: 'timestamp', value: 0 }
  const keys = fieldOf(table, 'routing-keys')
  const expiration = textOf(fieldOf(table, 'original-expiration'))
  const entries: [AmqpValue, AmqpValue][] = [
    [symbol('queue'), text('queue')],
    [symbol('reason'), symbol(textOf(fieldOf(table, 'reason')) ?? '')],
    [symbol('count'), ulong(clampedCount(integerOf(fieldOf(table, 'count')) ?? 1))],
    [symbol('first-time'), at],
    [symbol('last-time'), at],
    [symbol('exchange'), text('exchange')],
    [
      symbol('routing-keys'),
      {
        type: 'array',
        element: 0xb1,
        value: (keys?.type === 'A' ? keys.value : []).map((key) => utf8(textOf(key) ?? '')),
      },
    ],
  ]
  if (expiration !== undefined && /^\d+$/.test(expiration)) {
    const ttl = Math.min(Number(expiration), 0xffff_ffff)
    entries.unshift([symbol('ttl'), { type: 'uint', value: ttl }])
  }
  return map(entries)
}

function fromAmqp10Death(death: AmqpMap): FieldTable {
  const text = (key: string): FieldValue => textField(textOfAmqp(entryOf(death, key)) ?? '')
  const ttl = entryOf(death, 'ttl')
  const count = entryOf(death, 'count')
  const time = entryOf(death, 'first-time')
  const keys = entryOf(death, 'routing-keys')
  const table: FieldEntry[] = [
    ['count', longField(count?.type === 'ulong' ? clampedCount(count.value) : 1)],
    ['reason', text('reason')],
    ['queue', text('queue')],
    [
      'time',
      {
        type: 'T',
        value: time?.type === 'timestamp' ? clampedCount(Math.floor(Number(time.value) / 1000)) : 0,
      },
    ],
    ['exchange', text('exchange')],
    [
      'routing-keys',
      {
        type: 'A',
        value: (keys?.type === 'array' ? keys.value : []).map((key) =>
          textField(textOfAmqp(key) ?? ''),
        ),
      },
    ],
  ]
  if (ttl?.type === 'uint') table.unshift(['original-expiration', textField(String(ttl.value))])
  return table
}
