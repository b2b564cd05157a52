// Where Warren's HTTP API answers otherwise than RabbitMQ's, and why.

import type { Difference } from './answer-facts.ts'
import { differences } from './answer-facts.ts'
import type { KnownDifference } from './known-differences.ts'
import { differenceGroups, knownDifferences } from './known-differences.ts'
import type { Recording } from './recorder.ts'

/** What differs between two recordings of the same table, and is not known to. */
export function unknownDifferences(expected: Recording, actual: Recording): readonly Difference[] {
  return allDifferences(expected, actual).filter((each) => known(each) === undefined)
}

export function allDifferences(expected: Recording, actual: Recording): readonly Difference[] {
  return Object.entries(expected).flatMap(([section, facts]) =>
    facts.flatMap((each, index) => {
      const other = actual[section]?.[index]
      if (other?.line !== each.line)
        throw new Error(`recorded with another table of requests: ${each.line}`)
      return differences(each, other)
    }),
  )
}

export function known(difference: Difference): KnownDifference | undefined {
  const { line, where } = difference
  return knownDifferences.find(
    (each) =>
      (each.requests?.test(line) ?? true) &&
      (each.where?.test(where) ?? true) &&
      (each.when?.(difference) ?? true),
  )
}

/** The known differences as markdown: a heading and a table for each group. */
export function differencesTables(): string {
  return Object.entries(differenceGroups)
    .map(([group, title]) => {
      const rows = knownDifferences
        .filter((each) => each.group === group)
        .map(({ subject, rabbitmq, warren, reason }) =>
          [subject, rabbitmq, warren, reason]
            .map((cell) => cell.replaceAll('|', '\\|'))
            .join(' | '),
        )
      return [`## ${title}`, '', ...tableHead, ...rows.map((row) => `| ${row} |`)].join('\n')
    })
    .join('\n\n')
}

const tableHead = ['| | RabbitMQ 4.3.6 | Warren | Why |', '|---|---|---|---|']
