// Links whose host names get no answer must not keep logins from finding their server.

import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect } from 'amqplib'
import { expect, onTestFinished, test } from 'vitest'
import { startNode } from '../support/broker.ts'
import { HttpApi } from '../support/http-api.ts'

test.runIf(process.platform === 'linux')(
  'a login succeeds while the lookups of links hang',
  async () => {
    // glibc reads this file before it asks DNS for a name without a dot, and nobody writes to the pipe.
    const folder = mkdtempSync(join(tmpdir(), 'warren-lookups-'))
    const HOSTALIASES = join(folder, 'pipe')
    execFileSync('mkfifo', [HOSTALIASES])
    const backend = createServer((_, response) => response.end('allow'))
    await once(backend.listen(0, 'localhost'), 'listening')
    const url = `http://localhost:${(backend.address() as AddressInfo).port}/`
    const paths = ['user', 'vhost', 'resource', 'topic'].map(
      (kind) => `auth_http.${kind}_path=${url}`,
    )
    const broker = await startNode({
      settings: ['auth_backends.1=internal', 'auth_backends.2=http', ...paths],
      listen: ['http'],
      env: { HOSTALIASES },
      dataDir: join(folder, 'data'),
    })
    onTestFinished(async () => {
      // Node.js would not end before its lookups have.
      broker.process?.kill('SIGKILL')
      await broker.process?.exited
      backend.close()
      rmSync(folder, { recursive: true })
    })
    const admin = new HttpApi(broker)

    for (const name of ['silent-a', 'silent-b', 'silent-c']) {
      const uri = `amqp://${name}?connection_timeout=50`
      const value = { 'src-uri': 'amqp://', 'src-queue': name, 'dest-uri': uri }
      await admin.put(`/parameters/shovel/%2F/${name}`, { value })
      await expect.poll(() => admin.text('/shovels')).toContain(`connect to amqp://${name}`)
    }
    await (await connect(`amqp://ann:secret@127.0.0.1:${broker.port}`)).close()
  },
)
