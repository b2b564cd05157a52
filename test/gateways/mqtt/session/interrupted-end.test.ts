// The end of a session takes many requests. It is interrupted after each of them in turn.

import { expect, test } from 'vitest'
import { mqtt } from '../../../../gateways/mqtt/index.ts'
import { MqttRig } from './session-rig.ts'

type Request = Readonly<Record<string, unknown>>

const rowName = (table: unknown, key: unknown): string =>
  `${table} ${Buffer.from(key as Uint8Array).toString('latin1')}`

/** The rows and queues that outlive a gateway. */
class Disk {
  readonly rows = new Map<string, Buffer>()
  readonly queues = new Set<unknown>()
  /** After so many requests, no more are carried out. */
  requestsLeft = Number.POSITIVE_INFINITY
  dueRowsPerPage = Number.POSITIVE_INFINITY
  private readonly operations: Record<string, (request: Request) => object> = {
    keyValueGet: ({ keys, table }) => ({
      values: (keys as unknown[]).map((key) => this.rows.get(rowName(table, key)) ?? null),
    }),
    keyValueWrite: ({ rows, table }) => {
      for (const [key, value] of rows as [Buffer, Buffer | null][]) {
        if (value === null) this.rows.delete(rowName(table, key))
        else this.rows.set(rowName(table, key), Buffer.from(value))
      }
      return {}
    },
    keyValueTake: ({ key, table }) => {
      const value = this.rows.get(rowName(table, key)) ?? null
      this.rows.delete(rowName(table, key))
      return { value }
    },
    keyValueScan: ({ prefix, table }) => {
      const start = rowName(table, prefix)
      const names = [...this.rows.keys()].filter((name) => name.startsWith(start)).sort()
      const rows = names.map((name) => [
        Buffer.from(name.slice(start.length), 'latin1'),
        this.rows.get(name),
      ])
      const page = table === 'mqtt.due' ? rows.slice(0, this.dueRowsPerPage) : rows
      return { rows: page, next: page.length < rows.length ? page.at(-1)?.[0] : null }
    },
    queueDeclare: ({ queue }) => {
      this.queues.add(queue)
      return { queue, messages: 0 }
    },
    queueDelete: ({ queue }) => {
      this.queues.delete(queue)
      return {}
    },
  }

  startGateway(): MqttRig {
    this.requestsLeft = Number.POSITIVE_INFINITY
    const rig = new MqttRig()
    for (const [op, run] of Object.entries(this.operations))
      rig.answers.set(op, (request) => (--this.requestsLeft < 0 ? undefined : run(request)))
    return rig
  }

  content(): unknown[] {
    return [...this.rows.keys(), ...this.queues]
  }
}

const expiryMs = 3_600_000

function passTime(rig: MqttRig, ms: number): void {
  const wall = rig.host.wall() + ms
  rig.host.wall = () => wall
  rig.now += ms
  mqtt.startBackground?.(rig.port, rig.host.log, {}, rig.host).onDeadline(rig.now)
  rig.settle()
}

function subscribed(disk: Disk): MqttRig {
  const rig = disk.startGateway().login(false)
  rig.subscribe('q', 1)
  rig.subscribe('$share/group/q', 1)
  expect(disk.queues.size).toBe(2)
  return rig
}

function afterLeaving(disk: Disk): MqttRig {
  subscribed(disk).send({ cmd: 'disconnect' })
  return disk.startGateway()
}

test.each<[string, (disk: Disk) => MqttRig, (rig: MqttRig) => void]>([
  ['expires', afterLeaving, (rig) => passTime(rig, expiryMs)],
  ['is replaced by a clean one', afterLeaving, (rig) => rig.enter()],
  ['is resumed', afterLeaving, (rig) => rig.enter(false)],
  ['is left', subscribed, (rig) => rig.send({ cmd: 'disconnect' })],
  [
    'is ended by its client',
    subscribed,
    (rig) => rig.send({ cmd: 'disconnect', properties: { sessionExpiryInterval: 0 } }),
  ],
  ['gets its queue', (disk) => disk.startGateway().login(false), (rig) => rig.subscribe('q', 1)],
])('nothing stays for ever after a crash while a session %s', (_, prepare, act) => {
  for (let requests = 0, isCut = true; isCut; requests++) {
    const disk = new Disk()
    const crashing = prepare(disk)
    disk.requestsLeft = requests
    act(crashing)
    isCut = disk.requestsLeft < 0
    const next = disk.startGateway()
    passTime(next, crashing.host.wall() - next.host.wall())
    passTime(next, expiryMs)
    expect(disk.content(), `after ${requests} requests`).toEqual([])
  }
})

test('the broker completes the end if a client that starts clean hangs up', () => {
  const disk = new Disk()
  const rig = afterLeaving(disk)
  passTime(rig, 0)
  const onDelete = rig.answers.get('queueDelete')
  rig.answers.set('queueDelete', () => undefined)
  rig.enter()
  rig.session.onClosed(undefined)
  rig.answers.set('queueDelete', (request) => onDelete?.(request))
  passTime(rig, 5000)
  expect(disk.content()).toEqual([])
})

test('a session expires although its client has hung up while resuming it', () => {
  const disk = new Disk()
  const rig = afterLeaving(disk)
  passTime(rig, 0)
  const onScan = rig.answers.get('keyValueScan')
  rig.answers.set('keyValueScan', (request) =>
    request['table'] === 'mqtt.sent' && rig.session.blocked ? undefined : onScan?.(request),
  )
  rig.enter(false)
  expect(rig.told).toEqual([])
  rig.session.onClosed(undefined)
  for (const ms of [5000, expiryMs]) passTime(rig, ms)
  expect(disk.content()).toEqual([])
})

test.each([
  [0, 'mqtt.retained'],
  [1, 'mqtt.will'],
])(
  'a will with a delay of %i s and the record name their connection, but the end does not',
  (willDelayInterval, table) => {
    const rig = new Disk().startGateway()
    rig.enter(false, {
      topic: 'will',
      payload: 'gone',
      retain: true,
      properties: { willDelayInterval },
    })
    const slot = rig.askedOf('openConnection')[0]?.['connection']
    rig.asked.length = 0
    rig.send({ cmd: 'disconnect', reasonCode: 4 })
    const writes = rig.askedOf('keyValueWrite')
    expect(writes.filter((write, i) => i === 0 || write['table'] !== 'mqtt.due')).toMatchObject([
      { table: 'mqtt.due', authors: [0] },
      { table: 'mqtt.session', authors: [slot] },
      { table, authors: [slot] },
    ])
  },
)

test('a session does not take along a queue that its user may not configure', () => {
  const disk = new Disk()
  const rig = disk.startGateway().login(false)
  const error = { reason: 'access', text: '' }
  rig.answers.set('checkAccess', () => ({ refused: [error] }))
  rig.answers.set('queueDeclare', () => ({ error }))
  rig.subscribe('q', 1)
  rig.send({ cmd: 'disconnect' })
  passTime(rig, expiryMs)
  expect([disk.content(), rig.askedOf('queueDelete')]).toEqual([[], []])
})

test('a session ends later if its client id was in use when it expired', () => {
  const disk = new Disk()
  const rig = afterLeaving(disk)
  rig.answers.set('takeClientId', () => ({ taken: false }))
  passTime(rig, expiryMs)
  expect(disk.queues.size).toBe(2)
  rig.answers.set('takeClientId', () => ({ taken: true }))
  passTime(rig, 5000)
  expect(disk.content()).toEqual([])
})

test.each([
  ['its vhost', 1, true],
  ['no later vhost of the same name', 2, false],
])('a delayed will is published in %s', (_, vhostId, isPublished) => {
  const disk = new Disk()
  const leaving = disk.startGateway()
  leaving.enter(false, { topic: 'will', payload: 'gone', properties: { willDelayInterval: 1 } })
  leaving.send({ cmd: 'disconnect', reasonCode: 4 })
  const rig = disk.startGateway()
  rig.answers.set('openConnection', () => ({ vhostId }))
  passTime(rig, 5000)
  expect(rig.records.length > 0).toBe(isPublished)
})

/** A gateway that has already looked for stale sessions, and a disk with five whose clients have left. */
function withAbsentClients(filter?: string): { disk: Disk; rig: MqttRig } {
  const disk = new Disk()
  disk.dueRowsPerPage = 2
  for (const clientId of 'abcde') {
    const client = disk.startGateway()
    const login = { clientId, username: 'guest', password: Buffer.from('guest') }
    const properties = { sessionExpiryInterval: expiryMs / 1000 }
    client.send({ cmd: 'connect', protocolVersion: 5, clean: false, properties, ...login })
    if (filter !== undefined) client.subscribe(filter, 1)
    client.send({ cmd: 'disconnect' })
  }
  const rig = disk.startGateway()
  passTime(rig, 0)
  expect(disk.content().filter((name) => `${name}`.startsWith('mqtt.due'))).toHaveLength(5)
  return { disk, rig }
}

test('one deadline ends all sessions that are due, page after page', () => {
  const { disk, rig } = withAbsentClients()
  passTime(rig, expiryMs)
  expect(disk.content()).toEqual([])
})

test('a page whose work is stuck holds up the next one only until the next deadline', () => {
  const { rig } = withAbsentClients()
  rig.answers.set('openConnection', () => undefined)
  const taken = [expiryMs, 500, 500].map((ms) => {
    passTime(rig, ms)
    return rig.askedOf('keyValueTake').length
  })
  expect(taken).toEqual([2, 4, 5])
})

test('a deadline that comes while the due rows are being read stays due', () => {
  const { rig } = withAbsentClients()
  rig.answers.set('keyValueScan', () => undefined)
  passTime(rig, expiryMs)
  rig.port.onGatewayLost?.()
  passTime(rig, 1)
  const background = mqtt.startBackground?.(rig.port, rig.host.log, {}, rig.host)
  expect(background?.deadline()).toBeLessThanOrEqual(rig.now)
})

test('members of a shared subscription that expire together do not each search the others', () => {
  const { disk, rig } = withAbsentClients('$share/group/q')
  disk.dueRowsPerPage = 5
  passTime(rig, expiryMs)
  expect(disk.content()).toEqual([])
  expect(rig.askedOf('keyValueScan').filter(({ table }) => table === 'mqtt.member')).toHaveLength(2)
})
