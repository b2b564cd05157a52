import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { parseCommandLine } from '../../../core/cli/command-line.ts'
import { nodeCommands } from '../../../core/cli/node-command-table.ts'
import { warrenVersion } from '../../../shared/version.ts'
import type { Outcome } from '../../support/run-warren.ts'
import { main, runWarren } from '../../support/run-warren.ts'

const warren = (...args: string[]): Promise<Outcome> => runWarren(args)

describe('warren', () => {
  test('--version prints the version', async () => {
    expect(await warren('--version')).toEqual({ code: 0, out: `${warrenVersion}\n`, err: '' })
  })

  test('--help names the commands, and start --help its flags', async () => {
    const help = await warren('--help')
    expect(help.code).toBe(0)
    expect(help.out).toMatch(/start.*config/s)
    const start = await warren('start', '--help')
    expect(start.out).toMatch(/--config <file>.*--data-dir <dir>.*--set <key=value>/s)
  })

  test('an unknown verb or flag is a usage error', async () => {
    expect(await warren('begin')).toMatchObject({ code: 64, out: '' })
    const misspelt = await warren('list_queus')
    expect(misspelt.err).toContain("did you mean 'list_queues'?")
    expect(await warren('start', '--fast')).toMatchObject({ code: 2, out: '' })
  })

  test.each([
    ['start --confg x', "Unknown option '--confg': did you mean '--config'?"],
    ['start --set', "Option '-s, --set <value>' argument missing"],
    ['start now', "'now' is one argument too many"],
    ['backup', '<dir> is missing'],
    ['config', "'config' is no command"],
    ['config chek', "'config chek' is no command"],
  ])('%s is explained, and exits with 2', async (line, text) => {
    const { code, out, err } = await warren(...line.split(' '))
    expect([code, out, err.split('\n')[0]]).toEqual([2, '', `warren: ${text}`])
    expect(err).toContain(`Usage: warren ${line.split(' ')[0]}`)
  })

  test.each(['2', '16', '3.5', 'six', ''])('a trial refuses --nodes %j', async (nodes) => {
    const err = `warren: --nodes is a number from 3 to 15, not '${nodes}'\n`
    expect(await warren('cluster', 'try', '--nodes', nodes)).toEqual({ code: 2, out: '', err })
  })

  test.each([
    ['help tls self-signed', '--days <number>'],
    ['config help show', '--data-dir <dir>'],
    ['config -h', 'config docs'],
    ['restore --help', '--check'],
    ['cluster try --help', '--json'],
  ])('%s prints help', async (line, text) => {
    const out = expect.stringContaining(text)
    expect(await warren(...line.split(' '))).toEqual({ code: 0, out, err: '' })
  })

  test('an option for a list takes the words up to the next option', () => {
    const { options = {} } = nodeCommands.find(({ name }) => name === 'doctor') ?? {}
    const args = 'doctor --ignore a b -s x=1 --ignore c --json word'.split(' ')
    expect(parseCommandLine(args, options)).toEqual({
      values: { ignore: ['a', 'b', 'c'], set: ['x=1'], json: true },
      words: ['doctor', 'word'],
    })
  })

  test('config check tells mistakes with file and line and exits with 2', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'warren-cli-'))
    const file = join(folder, 'warren.conf')
    writeFileSync(file, 'heartbeat = 30\nfoo_bar = 1\n')
    const bad = await warren('config', 'check', '--config', file)
    expect(bad).toEqual({ code: 2, out: '', err: `${file}:2: unknown key 'foo_bar'\n` })
    writeFileSync(file, 'heartbeat = 30\n')
    const good = await warren('config', 'check', '--config', file)
    expect(good).toEqual({ code: 0, out: `${file}: configuration is valid\n`, err: '' })
    rmSync(folder, { recursive: true })
  })

  test.each([
    'default_limits.vhosts.a.pattern',
    'default_users.a.read',
    'management.path_prefix',
    'prometheus.path',
  ])('config check finds a bad %s', async (key) => {
    const { code, err } = await warren('config', 'check', '--set', `${key}=*`)
    expect([code, err]).toEqual([2, expect.stringContaining(key)])
  })

  test('a reload does not end a broker that is still starting', async () => {
    const server = createServer((_, response) => {
      child.kill('SIGHUP')
      response.end('{')
    }).unref()
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    const child = spawn(process.execPath, [main, 'start', '--set', `definitions.https.url=${url}`])
    // It goes on, and finds that the definitions are malformed.
    expect(await once(child, 'exit')).toEqual([1, null])
  })

  test('start refuses a bad configuration with 2 as well', async () => {
    const { code, err } = await warren('start', '--set', 'shards=none')
    expect(code).toBe(2)
    expect(err).toBe(
      "--set shards: bad value 'none' for shards: expected a whole number from 1 to 64\n",
    )
  })

  test('config show prints the values in effect', async () => {
    const { code, out } = await warren('config', 'show', '--set', 'shards=3')
    expect(code).toBe(0)
    expect(out).toMatch(/^shards = 3 +# --set shards$/m)
    expect(out).toMatch(/^heartbeat = 60 +# default$/m)
  })

  test('config docs prints the table of settings', async () => {
    const { code, out } = await warren('config', 'docs')
    expect(code).toBe(0)
    expect(out).toContain('| `heartbeat` |')
  })
})
