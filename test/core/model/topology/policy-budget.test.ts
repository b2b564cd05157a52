import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { bindingTables } from '../../../../core/model/routing/binding-tables.ts'
import type { CommandOf } from '../../../../shared/bus/commands.ts'
import { PolicySet } from '../../../../shared/topology/policies.ts'
import { namesIn } from '../../../../shared/topology/policy-assignment.ts'
import { Topology } from '../../../../shared/topology/topology.ts'
import { changesThatMake } from '../../../../shared/topology/topology-copy.ts'
import type { Node } from './fixture.ts'
import { exchangeDeclare, newNode, queueDeclare, queueNamed } from './fixture.ts'

/** The budget of an empty vhost is then 250,000 steps. */
const smallNode = (): Node => newNode({ policyStepsPerName: 100 })
/** This takes about 62,000 steps for a long name. */
const costly = '(?:[ab]?){100}a[ab]{40}[cd]'
const longName = (i: number): string => `${'a'.repeat(250)}${i}`

function policy(name: string, pattern: string, operator = false): CommandOf<'setPolicy'> {
  return { op: 'setPolicy', vhost: '/', name, pattern, operator, definition: { 'max-length': 1 } }
}

const queueDelete = (queue: string) =>
  ({ op: 'queueDelete', queue, ifUnused: false, ifEmpty: false }) as const

function declareLongNames(node: Node, count: number): void {
  for (let i = 0; i < count; i++) node.must(queueDeclare(longName(i)))
}

test('a policy that is too costly for the names that exist is refused, and changes nothing', () => {
  const node = smallNode()
  declareLongNames(node, 5)
  node.must(policy('p', '^a'))
  expect(node.refusal(policy('p', costly))).toMatch(
    /^channel 400 .*longer to match than policy_steps_per_name/s,
  )
  expect(queueNamed(node, longName(0)).policy?.pattern).toBe('^a')
  node.must(queueDelete(longName(0)))
  node.must(queueDelete(longName(1)))
  node.must(policy('p', costly))
})

test.each([false, true])(
  'names that come after the policy count too (operator: %s)',
  (operator) => {
    const node = smallNode()
    node.must(policy('cheap', '^x'))
    node.must(policy('slow', costly, operator))
    declareLongNames(node, 3)
    const named = `costliest so far is ${operator ? 'operator ' : ''}policy 'slow'`
    expect(node.refusal(queueDeclare(longName(4)))).toMatch(new RegExp(`^channel 406 .*${named}`))
    expect(node.refusal(exchangeDeclare(longName(4), 'topic'))).toContain(named)
    // What exists can be declared again, and a deletion makes room.
    node.must(queueDeclare(longName(0)))
    node.must(queueDelete(longName(0)))
    node.must(exchangeDeclare(longName(4), 'topic'))
  },
)

test('policies and operator policies share the budget, and other vhosts have their own', () => {
  const node = smallNode()
  declareLongNames(node, 3)
  node.must(policy('p', costly))
  expect(node.refusal(policy('p', costly, true))).toContain('longer to match')
  node.must({ op: 'addVhost', name: 'other' })
  node.must({ ...policy('p', costly), vhost: 'other' })
  node.must({ op: 'clearPolicy', vhost: '/', name: 'p' })
  node.must(policy('p', costly, true))
})

test('the number of policies is limited even in an empty vhost', () => {
  const node = smallNode()
  let count = 0
  while (count < 1000 && node.ask(policy(`p${count}`, '^a')).kind === 'decided') count++
  expect(count).toBeGreaterThan(400)
  expect(count).toBeLessThan(500)
})

test('a vhost that is beyond its budget keeps its policies, and can be brought back', () => {
  const generous = newNode()
  declareLongNames(generous, 20)
  generous.must(policy('p', costly))
  const node = smallNode()
  node.topology.become(changesThatMake(generous.topology))
  expect(node.refusal(policy('q', '^q'))).toContain("so far is policy 'p'")
  node.must(queueDeclare('x'))
  node.must({ ...policy('p', costly), priority: 1 })
  node.must(policy('p', '(?:[ab]?){50}a[ab]{40}[cd]'))
  expect(node.refusal(policy('p', costly))).toContain('longer to match')
  node.must(policy('p', '^a'))
  node.must(policy('q', '^q'))
})

test('hundreds of ordinary policies take less than a name adds to the default budget', () => {
  const uuid = '[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}'
  const patterns = [
    ...Array.from({ length: 200 }, (_, i) => `^tenant-${i}\\.\\w+\\.`),
    ...Array.from({ length: 1000 }, (_, i) => `^queue-${i}$`),
    Array.from({ length: 500 }, (_, i) => `^${i}\\.orders$`).join('|'),
    `^(?!amq\\.).*-${uuid}\\.(retry|dlq|parked)$`,
    '(?i)orders.*created',
    '.*\\.dlq$',
  ]
  const node = newNode({ policyStepsPerName: 2000 })
  for (const [i, pattern] of patterns.entries()) node.must(policy(`p${i}`, pattern))
  const name = 'tenant-7.orders.created-123e4567-e89b-12d3-a456-426614174000.dlq'
  expect(node.vhost.policies.stepsFor(name, Number.POSITIVE_INFINITY)).toBeLessThan(2000)
})

test('the steps are those of a fresh count, whatever has been declared and deleted', async () => {
  const name = fc.constantFrom('a', 'ab', 'b.a', 'aab'.repeat(20), '🥕a')
  const pattern = fc.constantFrom('^a', 'a|b', '^(?!b).*b', 'a+b\\w', '[^b]a$', '(?i)A.')
  const op = fc.oneof(
    name.map((each) => queueDeclare(each)),
    name.map(queueDelete),
    name.map((each) => exchangeDeclare(each, 'topic')),
    name.map((exchange) => ({ op: 'exchangeDelete', exchange, ifUnused: false }) as const),
    fc.tuple(name, pattern).map(([each, text]) => policy(each, text)),
    name.map((each) => ({ op: 'clearPolicy', vhost: '/', name: each }) as const),
  )
  await fc.assert(
    fc.property(fc.array(op, { maxLength: 40, size: 'max' }), (ops) => {
      const node = smallNode()
      for (const each of ops) node.ask(each)
      const { policies } = node.vhost
      const fresh = policies
        .list()
        .map((each) => new PolicySet().stepsOfPattern(each.pattern, namesIn(node.vhost)))
      expect(policies.list().map((each) => policies.stepsOf(each.name))).toEqual(fresh)
      const copy = new Topology(bindingTables)
      copy.become(changesThatMake(node.topology))
      expect(policies.steps).toBe(copy.vhosts.get('/')?.policies.steps)
    }),
  )
})

test('a copy of the topology finds the same policies without counting their steps', () => {
  const node = smallNode()
  node.must(policy('p', '^a'))
  declareLongNames(node, 1)
  const copy = new Topology(bindingTables, { isCopy: true })
  copy.become(changesThatMake(node.topology))
  const vhost = copy.vhosts.get('/')
  expect([vhost?.queues.get(longName(0))?.policy?.name, vhost?.policies.steps]).toEqual(['p', 0])
})

test('a name takes steps only for the policies whose prefix it has', () => {
  const node = newNode({ policyStepsPerName: 2000 })
  for (let i = 0; i < 1000; i++) node.must(policy(`p${i}`, `^tenant-${i}\\.\\w+`))
  const stepsFor = (name: string) => node.vhost.policies.stepsFor(name, Number.POSITIVE_INFINITY)
  expect(stepsFor('other')).toBe(250)
  expect(stepsFor('tenant-7.orders')).toBeGreaterThan(250)
  expect(stepsFor('tenant-7.orders')).toBeLessThan(300)
})

test('policies that match all names count in full, even if they apply to none', () => {
  const node = newNode({ policyStepsPerName: 2000 })
  const definition = { 'delivery-limit': 1 }
  for (let i = 0; i < 1000; i++) node.must({ ...policy(`p${i}`, '.*'), definition })
  expect(node.vhost.policies.stepsFor('q', Number.POSITIVE_INFINITY)).toBeGreaterThan(3000)
})

test('the policy with the highest priority applies, whatever prefixes the patterns have', async () => {
  const names = ['a', 'ab', 'a.b', 'abc', 'b']
  const pattern = fc.constantFrom('.*', '^a', '^ab', '^ab$', '^a\\.b$', '^a.', '^ab\\w', 'b')
  const change = fc.record({ name: fc.constantFrom(...'pqrst'), pattern, priority: fc.nat(2) })
  await fc.assert(
    fc.property(fc.array(fc.tuple(change, fc.boolean()), { maxLength: 15 }), (changes) => {
      const node = newNode()
      for (const name of names) node.must(queueDeclare(name))
      for (const [{ name, pattern: text, priority }, isSet] of changes) {
        if (isSet) node.must({ ...policy(name, text), priority })
        else node.ask({ op: 'clearPolicy', vhost: '/', name })
        const all = node.vhost.policies.list()
        all.sort((a, b) => b.priority - a.priority || a.name.localeCompare(b.name))
        expect(names.map((each) => queueNamed(node, each).policy)).toEqual(
          names.map((each) => all.find((one) => new RegExp(one.pattern).test(each))),
        )
      }
    }),
  )
})
