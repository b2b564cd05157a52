import { expect, test } from 'vitest'
import { jmsTopicExchange } from '../../../../core/model/routing/jms-topic-exchange.ts'
import { noFacts } from '../../../../core/model/routing/router.ts'
import { targetsByKey } from '../../../../core/shard/operator/routes/matched-bindings.ts'
import type { FieldTable } from '../../../../shared/message/value.ts'
import { textField } from '../../../../shared/message/value.ts'
import type { BindingRecord } from '../../../../shared/topology/records.ts'

const headers: FieldTable = [
  ['colour', textField('grün')],
  ['quote', textField('a"b\\c 10%')],
  ['weight', { type: 'I', value: 2500 }],
  ['id', { type: 'l', value: 2n ** 62n + 1n }],
  ['price', { type: 'd', value: 2.5 }],
  ['isNew', { type: 't', value: true }],
]

const field = (name: string): string => `{'ident',<<"${name}">>}`
const [colour, weight, missing] = ['colour', 'weight', 'missing'].map(field)

function argumentsOf(selector: string): FieldTable {
  return [['rjms_erlang_selector', textField(selector)]]
}

function faultOf(args: FieldTable): unknown {
  return jmsTopicExchange.checkBinding(
    { routingKey: '', arguments: args, queueType: 'classic' },
    [],
  )
}

function matches(selector: string): boolean {
  const args = argumentsOf(`${selector}.`)
  expect(faultOf(args)).toBeUndefined()
  const table = jmsTopicExchange.createTable([])
  table.add({ routingKey: 'one', arguments: args } as BindingRecord)
  return targetsByKey(table, 'another', { ...noFacts, headers: () => headers }).length > 0
}

/** The operator `not` tells false from unknown. */
test.each<[string, boolean | undefined]>([
  [`'true'`, true],
  [field('isNew'), true],
  [`{'=',${colour},<<"grün">>}`, true],
  [`{ '<>', ${colour}, <<>> }`, true],
  [`{'=',${field('quote')},<<"a\\"b\\\\c 10%">>}`, true],
  [`{'=',${weight},<<"2500">>}`, false],
  [`{'=',${field('id')},4611686018427387905}`, true],
  [`{'=',${field('id')},4611686018427387904}`, false],
  [`{'=',{'*',${field('price')},1.0E3},${weight}}`, true],
  [`{'<',{'-',${weight}},{'-',{'/',5,2},{'+',1,1}}}`, true],
  [`{'>',${weight},2500}`, false],
  [`{'between',${weight},2500,2500}`, true],
  [`{'not_between',${weight},1,2499}`, true],
  [`{'between',${missing},1,2}`, undefined],
  [`{'in',${colour},[<<"rot">>,<<"grün">>]}`, true],
  [`{'not_in',${colour},[<<"grün">>]}`, false],
  [`{'not_in',${missing},[<<"grün">>]}`, undefined],
  [`{'like',${colour},<<"gr_n">>,'no_escape'}`, true],
  [`{'like',${field('quote')},<<"%10!%">>,<<"!">>}`, true],
  [`{'not_like',${colour},<<"g%">>,no_escape}`, false],
  [`{'is_null',${missing}}`, true],
  [`{'not_null',${missing}}`, false],
  [`{'=',${missing},1}`, undefined],
  [`{'or',{'=',${missing},1},'true'}`, true],
  [`{'and',{'=',${missing},1},'true'}`, undefined],
  [`{'and',{'=',${missing},1},'false'}`, false],
  [`${"{'or','false',".repeat(200)}'true'${'}'.repeat(200)}`, true],
])('%s is %s', (selector, value) => {
  expect([matches(selector), matches(`{'not',${selector}}`)]).toEqual([
    value === true,
    value === false,
  ])
})

test.each([
  ["colour = 'red'", 'no Erlang term from character 7 on'],
  [`{'=',${colour},<<"open>>}`, 'no Erlang term'],
  ["'true'. 'true'.", 'no Erlang term'],
  ["{'halt',1}", "no operator 'halt' with 1 operands"],
  ["{'not',1,2}", "no operator 'not' with 2 operands"],
  ['{}', 'a value or an operator is missing'],
  [`{'in',${colour},1}`, 'a list is missing'],
  [`{'like',${colour},<<"a">>,<<"!!">>}`, 'one character'],
  [`{'like',${colour},<<"a!">>,<<"!">>}`, 'ends with its ESCAPE'],
])('refuses %s', (selector, reason) => {
  expect(faultOf(argumentsOf(selector))).toContain(reason)
})

test('refuses a binding without a selector, and selectors that would take long', () => {
  expect(faultOf([])).toContain('rjms_erlang_selector')
  for (const selector of [
    '{'.repeat(100_000),
    `${"{'between',".repeat(100)}1${',1,1}'.repeat(100)}`,
    `{'in',1,[${'1,'.repeat(5000)}1]}`,
    `{'like',1,<<"${'_'.repeat(200_000)}">>,no_escape}`,
  ])
    expect(faultOf(argumentsOf(selector))).toContain('it has more than')
})
