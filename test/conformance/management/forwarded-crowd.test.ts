// In a cluster, the leader limits the HTTP connections without a login (gateways/host/http/forwarded-strangers.ts).

import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import type { Socket } from 'node:net'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect as connectTls } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { writeSelfSigned } from '../../../core/cli/self-signed.ts'
import { descriptorBudget } from '../../../shared/system/descriptor-budget.ts'
import { printed, startWarren, throughCluster } from '../../support/broker.ts'
import { expectServed } from '../../support/http-socket.ts'

const { forwardedStrangersMax } = descriptorBudget(readFileSync)

test.runIf(throughCluster)(
  'users of HTTP and HTTPS keep their connections in a crowd',
  async () => {
    const dir = mkdtempSync(join(tmpdir(), 'warren-test-'))
    onTestFinished(() => rmSync(dir, { recursive: true }))
    writeSelfSigned([], { dir, days: '365' })
    const broker = await startWarren({
      listen: ['http', 'https'],
      settings: [
        `ssl_options.certfile=${dir}/server.pem`,
        `ssl_options.keyfile=${dir}/server.key`,
        'management.tcp.request_timeout=120s',
        'tcp_listen_options.backlog=4096',
      ],
    })
    onTestFinished(() => broker.stop())
    const host = '127.0.0.1'
    const dial = (): Socket =>
      connect({ host, port: broker.portOf('http'), allowHalfOpen: true }).resume()
    const filesOfLeader = (): number => readdirSync(`/proc/${broker.leader?.pid}/fd`).length
    const users = [
      dial(),
      connectTls({ host, port: broker.portOf('https'), rejectUnauthorized: false }),
    ]
    for (const user of users) await expectServed(user)
    const filesBefore = filesOfLeader()
    const surplus = 200
    const crowd = Array.from({ length: forwardedStrangersMax + surplus }, dial)
    await expect.poll(() => crowd.filter(({ readableEnded }) => readableEnded).length).toBe(surplus)
    await printed(broker, 'HTTP connections without a login')
    await expect
      .poll(() => filesOfLeader() - filesBefore)
      .toBeLessThan(3 * forwardedStrangersMax + surplus)
    users.push(dial())
    for (const user of users) await expectServed(user)
    for (const socket of [...users, ...crowd]) socket.destroy()
  },
)
