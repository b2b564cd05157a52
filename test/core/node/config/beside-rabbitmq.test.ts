// A machine or a container that has the folders of RabbitMQ.

import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { main, runWarren } from '../../../support/run-warren.ts'

const entrypoint = join(import.meta.dirname, '../../../../.packaging/entrypoint')
let root: string

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'warren-root-'))
})
afterEach(() => rmSync(root, { recursive: true }))

function write(folder: string, name: string, text: string): void {
  mkdirSync(join(root, folder), { recursive: true })
  writeFileSync(join(root, folder, name), text)
}

/** Checks the configuration with the variables that the entry point gives to a start. */
function checkInContainer(given = {}) {
  const env = { PATH: process.env['PATH'], SYS_PREFIX: root, XDG_STATE_HOME: root, ...given }
  write('.', 'start', `exec '${process.execPath}' '${main}' config check`)
  return spawnSync(entrypoint, ['sh', 'start'], { cwd: root, env, encoding: 'utf8' })
}

test('a volume at /var/lib/rabbitmq stops a new broker, unless it has data_dir', () => {
  expect(checkInContainer().status).toBe(0)
  write('var/lib/rabbitmq', '.erlang.cookie', '')
  const { status, stderr } = checkInContainer()
  expect(status).toBe(2)
  expect(stderr).toMatch(/mount a volume at \/var\/lib\/warren.*data_dir = FOLDER/s)
  expect(checkInContainer({ WARREN_DATA_DIR: join(root, 'data') }).status).toBe(0)
})

test('a volume at /var/lib/rabbitmq does not stop a broker that has data', () => {
  write('var/lib/rabbitmq', '.erlang.cookie', '')
  write('warren', 'node.json', '{}')
  expect(checkInContainer()).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('/var/lib/rabbitmq is not used'),
  })
})

test('a trial of a cluster does not read /etc/rabbitmq', async () => {
  write('etc/rabbitmq', 'rabbitmq-env.conf', 'NODE_PORT=$(cat port)')
  const run = async (...command: string[]): Promise<string> => {
    const set = `cluster.nats_server=${root}/no-server`
    return (await runWarren([...command, '--set', set], { env: { SYS_PREFIX: root } })).err
  }
  expect(await run('config', 'check')).toContain('rabbitmq-env.conf:1')
  // It gets as far as the search for nats-server.
  expect(await run('cluster', 'try')).toContain('no-server')
})
