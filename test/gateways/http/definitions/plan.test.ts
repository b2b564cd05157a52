// What an import would change, and that files come back as they were written.

import { describe, expect, test } from 'vitest'
import type { Plan } from '../../../../gateways/http/definitions/plan.ts'
import { planImport } from '../../../../gateways/http/definitions/plan.ts'
import { planText } from '../../../../gateways/http/definitions/plan-text.ts'
import {
  writeNodeDefinitions,
  writeVhostDefinitions,
} from '../../../../gateways/http/definitions/writer.ts'
import type { Definitions } from '../../../../shared/definitions/definitions.ts'
import type { SendCommand } from '../../../../shared/definitions/import.ts'
import { importSteps, runSteps } from '../../../../shared/definitions/import.ts'
import { readDefinitions } from '../../../../shared/definitions/reader.ts'
import { finish } from '../../../../shared/gradual.ts'

const origin = {
  rabbitmqVersion: '4.0.5',
  productName: 'Warren',
  productVersion: '1',
  clusterName: 'shop',
}

const permission = { vhost: '/', configure: '.*', write: '.*', read: '' }
const queue = { vhost: '/', durable: true, auto_delete: false, arguments: { 'x-max-length': 5 } }
const binding = { vhost: '/', source: 'x', destination_type: 'queue', arguments: {} }
const file = {
  users: [
    { name: 'app', password_hash: 'aGFzaA==', tags: ['a'], limits: { 'max-channels': 9 } },
    { name: 'old', password_hash: '', tags: [], limits: {} },
  ],
  vhosts: [
    { name: '/', description: 'main', tags: ['eu'], default_queue_type: 'quorum' },
    { name: 'attic', description: '', tags: [] },
  ],
  permissions: ['app', 'old'].map((user) => ({ ...permission, user })),
  topic_permissions: [{ user: 'app', vhost: '/', exchange: 'x', write: 'a', read: 'b' }],
  parameters: [
    { vhost: '/', component: 'vhost-limits', name: 'limits', value: { 'max-queues': 50 } },
    { vhost: '/', component: 'shovel', name: 's', value: { 'src-uri': 'amqp://' } },
    {
      vhost: '/',
      component: 'operator_policy',
      name: 'op',
      value: { pattern: '.*', 'apply-to': 'queues', priority: 1, definition: { expires: 5 } },
    },
  ],
  global_parameters: [{ name: 'cluster_name', value: 'shop' }],
  policies: [
    { vhost: '/', name: 'p', pattern: '^q', 'apply-to': 'queues', definition: { expires: 9 } },
  ],
  exchanges: [{ vhost: '/', name: 'x', type: 'topic', durable: true, auto_delete: false }],
  queues: ['q', 'r'].map((name) => ({ ...queue, name })),
  bindings: ['q', 'r'].map((name) => ({ ...binding, destination: name, routing_key: 'k' })),
}

function definitionsOf(content: object): Definitions {
  return readDefinitions(content).definitions
}

function plan(wanted: object, now: object = file, prune = false): Plan {
  const options = { prune, keepUser: 'guest' }
  return finish(planImport(readDefinitions(wanted), definitionsOf(now), options))
}

/** As `+ queue 'q' in vhost '/'`. */
function changes(planned: Plan): string[] {
  return planned.changes.map(({ action, what }) => `${action} ${what}`)
}

describe('a definitions file', () => {
  test('that is written says what was read', () => {
    const definitions = definitionsOf(file)
    const text = [...writeNodeDefinitions(definitions, origin)].join('')
    const options = { prune: true, keepUser: '' }
    const again = finish(planImport(readDefinitions(JSON.parse(text)), definitions, options))
    expect(changes(again)).toEqual([])
    const reversed = Object.fromEntries(
      Object.entries(definitions).map(([kind, records]) => [kind, [...records].reverse()]),
    ) as unknown as Definitions
    expect([...writeNodeDefinitions(reversed, origin)].join('')).toBe(text)
  })

  test('of a vhost names no vhost, and can have some of its fields only', () => {
    const definitions = definitionsOf(file)
    const [vhost] = definitions.vhosts
    if (vhost === undefined) throw new Error('no vhost')
    const written = { ...definitions, vhosts: [vhost] }
    const whole = JSON.parse([...writeVhostDefinitions(written, origin, vhost)].join(''))
    expect(whole).toMatchObject({ original_vhost_name: '/', limits: { 'max-queues': 50 } })
    expect(whole.queues[0]).toEqual({ ...queue, name: 'q', vhost: undefined })
    expect(readDefinitions(whole, 'copy').definitions.parameters[0]?.vhost).toBe('copy')
    const some = [...writeVhostDefinitions(written, origin, vhost, new Set(['limits']))].join('')
    expect(JSON.parse(some)).toEqual({ limits: { 'max-queues': 50 } })
  })
})

describe('a plan', () => {
  test('is empty for what is declared already', () => {
    expect(plan(file, file, true)).toMatchObject({ changes: [], deletions: [], unchanged: 16 })
  })

  test('changes a parameter from which only a field was removed', () => {
    const withValue = (value: object): object => ({
      parameters: [{ vhost: '/', component: 'federation-upstream', name: 'u', value }],
    })
    const uri = 'amqp://other'
    const planned = plan(withValue({ uri }), withValue({ uri, 'trust-user-id': true }))
    expect(planText(planned)).toContain('trust-user-id: true -> none')
  })

  test('goes by the last of two entries for one thing', () => {
    const [wide, narrow] = ['.*', '^own$'].map((read) => ({ ...permission, user: 'app', read }))
    const wanted = { permissions: [wide, narrow] }
    expect(plan(wanted, { permissions: [narrow] }).changes).toEqual([])
    expect(plan(wanted, { permissions: [wide] }).missing.permissions).toEqual([narrow])
  })

  test('removes additional passwords and limits of vhosts only if it prunes', () => {
    const users = ['app', 'guest'].map((name) => ({ name, password_hash: '', tags: [] }))
    const now = {
      users: users.map((user) => ({
        ...user,
        additional_passwords: [{ name: 'leaked', password_hash: 'aGFzaA==' }],
      })),
      vhosts: [{ name: '/', limits: { 'max-queues': 1 } }],
    }
    const wanted = { users, vhosts: [{ name: '/' }], parameters: [] }
    expect(plan(wanted, now).changes).toEqual([])
    expect(plan(wanted, now, true).missing).toMatchObject({
      users: [{ name: 'app', additionalPasswords: [] }],
      vhosts: [{ limits: {} }],
    })
  })

  test('does not show the headers and the path of a webhook', () => {
    const withToken = (token: string) => {
      const value = { 'dest-uri': `https://h/${token}`, 'dest-headers': { Authorization: token } }
      return { parameters: [{ vhost: '/', component: 'shovel', name: 'hook', value }] }
    }
    const text = planText(plan(withToken('s3cret-new'), withToken('s3cret-old')))
    expect(text).toContain('dest-headers')
    expect(text).not.toContain('s3cret')
  })

  test('tells what is new, what changes, and what stays although it differs', () => {
    const planned = plan({
      users: [{ name: 'app', password: 'secret', tags: ['a'] }],
      policies: [
        { vhost: '/', name: 'p', pattern: '^q', 'apply-to': 'queues', definition: { expires: 7 } },
      ],
      queues: [
        { ...queue, name: 'q', durable: false },
        { ...queue, name: 'new' },
      ],
    })
    expect(planText(planned).split('\n')).toEqual([
      "~ user 'app'",
      '    password: "********" -> "********" (a secret changes or is removed)',
      "~ policy 'p' in vhost '/'",
      '    definition: {"expires":9} -> {"expires":7}',
      "! queue 'q' in vhost '/' stays as it is, the file differs:",
      '    durable: true -> false',
      "+ queue 'new' in vhost '/'",
      '',
      'Plan: 1 to add, 2 to change, 0 to delete. 1 stay as they are. 0 are up to date.',
      '',
    ])
    expect(planned.missing.queues.map(({ name }) => name)).toEqual(['new'])
  })

  test('deletes what the file lacks, of the kinds that it has', () => {
    const wanted = { ...file, queues: [{ ...queue, name: 'q' }], bindings: [file.bindings[0]] }
    expect(changes(plan(wanted, file, false))).toEqual([])
    // The binding to the queue goes with it.
    expect(changes(plan(wanted, file, true))).toEqual(["delete queue 'r' in vhost '/'"])
    expect(changes(plan({ queues: file.queues }, file, true))).toEqual([])
    const { users: _, ...noUsers } = file
    expect(changes(plan({ ...noUsers, users: [file.users[0]] }, file, true))).toEqual([
      "delete user 'old'",
    ])
  })

  test('does not delete the vhost that a file of a whole node is imported into', () => {
    const now = definitionsOf({ vhosts: [{ name: 'copy' }] })
    const read = readDefinitions({ vhosts: [{ name: '/' }], queues: [] }, 'copy')
    expect(changes(finish(planImport(read, now, { prune: true, keepUser: '' })))).toEqual([])
  })

  test('has a fault if the file needs what it would delete', () => {
    expect(plan({ ...file, queues: [file.queues[0]] }, file, true).faults).toEqual([
      expect.stringMatching(/^binding .*: queue 'r' in vhost '\/' is not in the file/),
    ])
  })

  test('deletes nothing that clients have made for themselves, nor the user who asks', () => {
    const now = {
      users: [{ name: 'guest', tags: [] }],
      permissions: [{ ...permission, user: 'guest' }],
      queues: [
        { ...queue, name: 'passing', durable: false },
        { ...queue, name: 'auto', auto_delete: true },
      ],
      exchanges: file.exchanges,
      bindings: [{ ...binding, destination: 'passing', routing_key: 'k' }],
    }
    const empty = {
      users: [],
      permissions: [],
      queues: [],
      bindings: [],
      exchanges: file.exchanges,
    }
    expect(changes(plan(empty, now, true))).toEqual([])
  })
})

test.each([
  ['setPermissions', 'setTopicPermissions'],
  ['setParameter', '"binding"'],
  ['deleteDeclared', 'clearParameter'],
  ['deleteDeclared', 'deleteVhost'],
  ['clearTopicPermissions', 'clearPermissions'],
])('an import sends no %s unless %s has succeeded', async (later, earlier) => {
  const vhosts = file.vhosts.slice(0, 1)
  const emptied = { vhosts, permissions: [], topic_permissions: [], parameters: [], bindings: [] }
  const steps = [...importSteps(definitionsOf(file)), ...plan(emptied, file, true).deletions]
  const sent: string[] = []
  const send = async (command: { op: string }): Promise<object> => {
    sent.push(command.op)
    return JSON.stringify(command).includes(earlier) ? { error: {} } : {}
  }
  await runSteps(steps, send as SendCommand)
  expect(steps.map(({ command }) => command.op)).toContain(later)
  expect(sent).not.toContain(later)
})
