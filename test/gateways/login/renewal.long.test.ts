// A backend whose server asks for a client certificate goes on after that was renewed.

import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer as createWebServer } from 'node:https'
import type { AddressInfo, Socket } from 'node:net'
import { connect as connectSocket } from 'node:net'
import { pipeline } from 'node:stream'
import { createServer } from 'node:tls'
import { connect } from 'amqplib'
import { expect, onTestFinished, test } from 'vitest'
import { startDirectory } from '../../../bench/logins/directory.ts'
import { startNode } from '../../support/broker.ts'
import { makeCertificates } from '../../support/certificates.ts'
import { entriesOf, withVariables } from '../../support/directory.ts'
import { eventually } from '../../support/wait.ts'

test.each(['http', 'ldap'])(
  '%s takes a new certificate, and keeps it if the next is unusable',
  async (backend) => {
    const files = makeCertificates('warren')
    onTestFinished(files.remove)
    const directory = await startDirectory(entriesOf(['ann']))
    onTestFinished(directory.stop)
    const [cert, key] = [readFileSync(files.serverCertFile), readFileSync(files.serverKeyFile)]
    const tls = { cert, key, ca: files.ca, requestCert: true }
    const server =
      backend === 'http'
        ? createWebServer(tls, (_, response) => response.end('allow'))
        : createServer(tls, (socket) =>
            pipeline(socket, connectSocket(directory.port, '127.0.0.1'), socket, () => {}),
          )
    const sockets: Socket[] = []
    server.on('connection', (socket: Socket) => sockets.push(socket))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void server.close())
    const { port } = server.address() as AddressInfo

    const [certfile, keyfile] = [`${files.caFile}.cert`, `${files.caFile}.key`]
    writeFileSync(certfile, files.strangerCert)
    writeFileSync(keyfile, files.strangerKey)
    const ownSettings =
      backend === 'http'
        ? ['user', 'vhost', 'resource', 'topic'].map(
            (kind) => `${kind}_path=https://127.0.0.1:${port}/`,
          )
        : [
            `servers.1=127.0.0.1:${port}`,
            'use_ssl=true',
            'queries.vhost_access={constant, true}',
            withVariables('user_dn_pattern=cn=$username,o=test'),
          ]
    const tlsSettings = Object.entries({ certfile, keyfile, cacertfile: files.caFile }).map(
      ([name, file]) => `ssl_options.${name}=${file}`,
    )
    const settings = [...ownSettings, ...tlsSettings].map((each) => `auth_${backend}.${each}`)
    const broker = await startNode({ settings: [`auth_backends.1=${backend}`, ...settings] })
    onTestFinished(broker.stop)
    const logsIn = (): Promise<boolean> => {
      for (const socket of sockets.splice(0)) socket.destroy()
      return connect(`amqp://ann:secret@127.0.0.1:${broker.port}`).then(
        (connection) => connection.close().then(() => true),
        () => false,
      )
    }
    expect(await logsIn()).toBe(false)

    writeFileSync(certfile, files.clientCert)
    writeFileSync(keyfile, files.clientKey)
    await eventually('the new certificate is used', logsIn)

    writeFileSync(keyfile, files.strangerKey)
    await eventually('the broker warns', async () => {
      expect(await logsIn()).toBe(true)
      return /is not the key of.*login_backend_failed/.test(broker.process?.output() ?? '')
    })
  },
)
