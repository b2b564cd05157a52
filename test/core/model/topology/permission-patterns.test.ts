import type * as Re2 from 're2js'
import { afterEach, expect, test, vi } from 'vitest'
import { bindingTables } from '../../../../core/model/routing/binding-tables.ts'
import { lateLibrary } from '../../../../shared/system/late-library.ts'
import type { Principal } from '../../../../shared/topology/permissions.ts'
import { checkAccess, checkTopicAccess } from '../../../../shared/topology/permissions.ts'
import { Topology } from '../../../../shared/topology/topology.ts'
import { changesThatMake } from '../../../../shared/topology/topology-copy.ts'
import type { Node } from './fixture.ts'
import { addUser, newNode } from './fixture.ts'

// An import would give another copy of the library than the broker has.
const { RE2JS } = lateLibrary<typeof Re2>('re2js')()

afterEach(() => void vi.restoreAllMocks())

function setTopics(node: Node, user: string, write: string): void {
  node.must({ op: 'setTopicPermissions', user, vhost: '/', exchange: 't', write, read: '' })
}

function mayPublish({ topology }: Node, who: Principal, key: string): boolean {
  return checkTopicAccess(topology.users, who, '/', 't', key, 'write') === undefined
}

/** So long that 500 of them do not fit among the patterns that were compiled last. */
const longName = (index: number): string => `${'device'.repeat(30)}${index}`

test('a start compiles no permissions, and a check only the one that it needs', () => {
  const node = newNode()
  for (let i = 0; i < 500; i++) addUser(node, `u${i}`, '', `^${longName(i)}\\d+`, `^\\d+${i}`)
  const compile = vi.spyOn(RE2JS, 'compile')
  const copy = new Topology(bindingTables)
  copy.become(changesThatMake(node.topology))
  expect(compile).toHaveBeenCalledTimes(0)
  const mayWrite = (name: string): boolean =>
    checkAccess(copy.users, { user: 'u7' }, '/', 'queue', name, 'write') === undefined
  expect([mayWrite(`${longName(7)}1`), mayWrite(`${longName(8)}1`)]).toEqual([true, false])
  expect(compile).toHaveBeenCalledTimes(1)
})

test('a pattern with {client_id} is compiled once for each connection, and again when it changes', () => {
  const node = newNode()
  setTopics(node, 'guest', '^{client_id}\\.\\w+$')
  const clients = Array.from({ length: 500 }, (_, i) => ({ user: 'guest', clientId: longName(i) }))
  const allowed = (suffix: string): number =>
    clients.filter((who) => mayPublish(node, who, `${who.clientId}${suffix}`)).length
  const compile = vi.spyOn(RE2JS, 'compile')
  expect([allowed('.a'), allowed('.b'), allowed('0.a')]).toEqual([500, 500, 0])
  expect(compile).toHaveBeenCalledTimes(500)
  setTopics(node, 'guest', '^{client_id}\\.b$')
  expect([allowed('.a'), allowed('.b')]).toEqual([0, 500])
})

test('a client without an id gets nothing of the topics of a client with one', () => {
  const node = newNode()
  setTopics(node, 'guest', '^{client_id}$')
  expect(mayPublish(node, { user: 'guest', clientId: 'a' }, 'a')).toBe(true)
  expect(mayPublish(node, { user: 'guest' }, 'a')).toBe(false)
  expect(mayPublish(node, { user: 'guest' }, '{client_id}')).toBe(true)
  expect(mayPublish(node, { user: 'guest', clientId: 'a' }, '{client_id}')).toBe(false)
})

test('a client id that makes a pattern too long gets no topics', () => {
  const node = newNode()
  setTopics(node, 'guest', '^(?!closed\\.{client_id})')
  const clientId = 'a'.repeat(20_000)
  expect(mayPublish(node, { user: 'guest', clientId }, `closed.${clientId}`)).toBe(false)
})

test.each([
  ['{client_id}', 'guest', 'a#', true],
  ['{client_id}', 'guest', '#', false],
  ['{client_id}', 'guest', 'a.*', false],
  ['{username}', '#', '#', false],
  ['#', '#', '#', true],
])(
  'dev.%s lets the user %s with the client id %s read dev.ID: %s',
  (word, user, clientId, expected) => {
    const node = newNode()
    addUser(node, '#')
    const pattern = `^dev\\.${word}$`
    node.must({
      op: 'setTopicPermissions',
      user,
      vhost: '/',
      exchange: 't',
      write: pattern,
      read: pattern,
    })
    const [who, key] = [{ user, clientId }, `dev.${clientId}`]
    expect(checkTopicAccess(node.topology.users, who, '/', 't', key, 'read') === undefined).toBe(
      expected,
    )
    expect(mayPublish(node, who, key)).toBe(true)
  },
)

test('a variable in the name of a user stays as it is', () => {
  const node = newNode()
  const { user } = addUser(node, '{client_id}')
  setTopics(node, user, '^{username}$')
  expect(mayPublish(node, { user, clientId: 'a' }, 'a')).toBe(false)
  expect(mayPublish(node, { user, clientId: 'a' }, user)).toBe(true)
})
