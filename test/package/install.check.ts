// `npm run test:package`: packs Warren, and installs and uses it in the ways that users do.

import { execFile, spawnSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { expectAlarmToEndAfterAborts, lowWatermark } from '../support/kept-memory.ts'
import { amqpOnly, announcedPorts, freeListener } from '../support/listeners.ts'
import type { Program } from '../support/program.ts'
import { runProgram } from '../support/program.ts'
import { root } from '../support/source-tree.ts'
import { eventually } from '../support/wait.ts'

interface Packed {
  readonly filename: string
  readonly size: number
  readonly unpackedSize: number
  readonly entryCount: number
}

const work = mkdtempSync(join(tmpdir(), 'warren-package-'))
const oldestNode = `${/[\d.]+/.exec(JSON.parse(readFileSync(`${root}package.json`, 'utf8')).engines.node)}.0`
/** These are arguments for `.ci/node-path`. The empty one gives the Node.js of the image. */
const nodeVersions = { oldest: oldestNode, latest: '' }
type NodeAge = keyof typeof nodeVersions
const ages = Object.keys(nodeVersions) as NodeAge[]
const listeners = ['amqp', 'http'].map((each) => `--set ${freeListener(each)}`).join(' ')
/** The variable PATH for each version of Node.js. */
const paths = new Map<NodeAge | undefined, string>()
const brokers: Program[] = []
let packed: Packed
let tarball: string

/** An empty folder, and a shell in it with one version of Node.js. */
class Folder {
  readonly path = mkdtempSync(join(work, 'folder-'))
  private readonly env: Record<string, string>

  constructor(age?: NodeAge) {
    const PATH = paths.get(age) ?? process.env['PATH'] ?? ''
    this.env = { ...amqpOnly, PATH, XDG_STATE_HOME: this.path }
  }

  async run(command: string): Promise<string> {
    const options = { cwd: this.path, env: { ...process.env, ...this.env } }
    const { stdout } = await promisify(execFile)('sh', ['-ec', command], options)
    return stdout.trim()
  }

  async start(command: string): Promise<{ broker: Program; ports: ReadonlyMap<string, number> }> {
    const script = `cd '${this.path}' && exec ${command} ${listeners} 2>&1`
    const broker = runProgram('sh', ['-c', script], this.env)
    brokers.push(broker)
    const log = (): string => broker.lines().join('\n')
    await eventually('ready', () => log().includes('Server startup complete'), 120_000).catch(() =>
      expect.fail(`${command} has not started:\n${log()}`),
    )
    return { broker, ports: announcedPorts(log()) }
  }
}

function firstExample(page: string): string {
  return /```js\n(.*?)```/s.exec(readFileSync(root + page, 'utf8'))?.[1] ?? ''
}

/** Needs files that a start does not load. `cwd` is the working directory of `warren`, within the folder. */
async function useLateParts(
  folder: Folder,
  warren: string,
  ports: ReadonlyMap<string, number>,
  cwd = '.',
): Promise<void> {
  const http = ports.get('http')
  // A long file in YAML needs a thread pool and a library.
  const definitions = `queues: [{ name: imported, vhost: /, durable: true }]\n#${'-'.repeat(200_000)}`
  writeFileSync(join(folder.path, cwd, 'long.yaml'), definitions)
  await folder.run(`${warren} import_definitions long.yaml --port ${http}`)
  expect(await folder.run(`${warren} list_queues --port ${http}`)).toContain('imported')
  for (const page of ['', 'docs/']) {
    expect(await (await fetch(`http://127.0.0.1:${http}/${page}`)).text()).toContain('<title>')
  }
}

/** A gateway process gets a flag for its heap, which must not cost it the code cache. */
async function checkGatewayProcess(folder: Folder): Promise<void> {
  const probe = `const { getHeapStatistics, cachedDataVersionTag } = require('node:v8')
    const heap = { young: getHeapStatistics().heap_size_limit / 2 ** 20 - 1000, tag: cachedDataVersionTag() }
    if (require('node:worker_threads').isMainThread)
      require('node:fs').writeFileSync(require('node:path').basename(process.argv[1]) + '.json', JSON.stringify(heap))`
  writeFileSync(join(folder.path, 'probe.cjs'), probe)
  const caches = 'node_modules/warren-broker/dist/code-cache'
  await folder.run(`rm -r ${caches}`)
  const { broker } = await folder.start(
    "env NODE_OPTIONS='--max-old-space-size=1000 --require ./probe.cjs' node_modules/.bin/warren start --set gateways.amqp.isolation=process",
  )
  const node = JSON.parse(await folder.run('cat warren.json'))
  const gateway = JSON.parse(await folder.run('cat process.cjs.json'))
  expect(gateway.young).toBeLessThanOrEqual(48)
  expect(gateway.tag).toBe(node.tag)
  const cacheFiles = (): Promise<string> => folder.run(`find ${caches} -type f || true`)
  await eventually('the gateway writes its cache', async () =>
    (await cacheFiles()).includes('gateways-protocols'),
  )
  expect(readdirSync(join(folder.path, caches))).toHaveLength(1)
  await broker.stop()
}

/** Packs a copy of the sources, because packing replaces dist/. */
async function pack(): Promise<void> {
  const copy = new Folder()
  for (const name of readdirSync(root)) {
    if (['.git', 'dist', 'node_modules', 'warren-data'].includes(name)) continue
    cpSync(join(root, name), join(copy.path, name), { recursive: true })
  }
  symlinkSync(join(root, 'node_modules'), join(copy.path, 'node_modules'))
  packed = Object.values(JSON.parse(await copy.run('npm pack --json --silent')))[0] as Packed
  tarball = join(copy.path, packed.filename)
}

beforeAll(async () => {
  const downloads = ages.map(async (age) => {
    const folder = await new Folder().run(`'${root}.ci/node-path' ${nodeVersions[age]}`)
    paths.set(age, `${folder}:${process.env['PATH']}`)
  })
  await Promise.all([pack(), ...downloads])
})

afterAll(async () => {
  await Promise.all(brokers.map((broker) => broker.stop()))
  rmSync(work, { recursive: true })
})

test('the tarball has fewer than 60 files', () => {
  const { entryCount, size, unpackedSize } = packed
  console.log(`npm package: ${entryCount} files, ${size} bytes, ${unpackedSize} unpacked`)
  expect(entryCount).toBeLessThan(60)
})

test.concurrent.each(ages)('the %s Node.js installs it and runs the first example', async (age) => {
  const folder = new Folder(age)
  const version = await folder.run('node --print process.versions.node')
  // `.ci/node-path` names its folders by their versions.
  expect(paths.get(age)?.split(':')[0]).toContain(`/node-${version}/`)
  expect(version).toMatch(nodeVersions[age] || /^26\./)
  writeFileSync(join(folder.path, 'package.json'), '{}')
  await folder.run(`npm install --prefer-offline --no-audit '${tarball}' amqplib@2`)
  const lock = JSON.parse(await folder.run('cat package-lock.json'))
  expect(lock.packages['node_modules/warren-broker']).not.toHaveProperty('hasInstallScript')
  expect(await folder.run('cat node_modules/warren-broker/package.json')).not.toContain('"prepare"')

  const { broker, ports } = await folder.start('npx warren-broker')
  expect(broker.lines().join()).toContain(`data directory ${folder.path}/warren`)
  expect(broker.lines().join()).not.toMatch(/\(node:\d+\).*Warning/)
  const example = firstExample('README.md')
  writeFileSync(join(folder.path, 'hello.mjs'), example.replace('5672', `${ports.get('amqp')}`))
  expect(await folder.run('node hello.mjs')).toBe('Hello, Warren!')

  await useLateParts(folder, 'npx warren-broker', ports)
  await folder.run(`node_modules/.bin/warren ping --port ${ports.get('http')}`)
  await eventually('a code cache is written', () =>
    existsSync(join(folder.path, 'node_modules/warren-broker/dist/code-cache')),
  )

  await broker.stop()
  expect(existsSync(join(folder.path, 'warren/clean-stop'))).toBe(true)
  await checkGatewayProcess(folder)

  writeFileSync(join(folder.path, 'first.mjs'), firstExample('core/embedded/README.md'))
  expect(await folder.run('node --test-reporter tap first.mjs')).toMatch(/^# pass [1-9]/m)
})

test.concurrent('its types resolve for import and for require', async () => {
  const folder = new Folder()
  const program = [
    "import { createBroker } from 'warren-broker'",
    '// @ts-expect-error: this would pass if the types were lost.',
    'createBroker().then((broker): number => broker.url)',
  ].join('\n')
  for (const file of ['a.mts', 'b.cts']) writeFileSync(join(folder.path, file), program)
  await folder.run(`mkdir node_modules; tar -xzf '${tarball}'; mv package node_modules/warren-broker
    '${root}node_modules/.bin/tsc' --noEmit --strict --module nodenext a.mts b.cts \
      --typeRoots '${root}node_modules/@types' --types node >&2`)
})

const succeeds = (command: string): boolean => spawnSync('sh', ['-c', command]).status === 0
const isDebian = succeeds('command -v dpkg-deb && command -v strip')

test.runIf(isDebian).concurrent('the Debian package has a broker that starts', async () => {
  const folder = new Folder()
  await folder.run(`DPKG_DEB_COMPRESSOR_TYPE=none '${root}.packaging/build-deb' '${tarball}'`)
  await folder.run('dpkg-deb --extract warren_*.deb .')
  const options = '--config etc/warren/warren.conf --data-dir data'
  await folder.start(`usr/lib/warren/node usr/bin/warren start ${options}`)
})

// No container engine is needed for this. `container.sh` tests the image itself.
const canChroot =
  isDebian &&
  succeeds('command -v busybox && unshare --mount-proc chroot --userspec 999:999 / true')

test.runIf(canChroot).concurrent("the image's file system runs a broker by itself", async () => {
  const folder = new Folder('latest')
  await folder.run(`'${root}.packaging/build-image-root' '${tarball}' image`)
  const size = Number(await folder.run('tar -c image | wc -c'))
  console.log(`image: ${size} bytes unpacked`)
  expect(size).toBeLessThan(135e6)
  const inside =
    'unshare --mount-proc=image/proc chroot --userspec 999:999 image /bin/env PATH=/usr/bin:/bin XDG_STATE_HOME=/var/lib'
  const settingsForAlarm = `--set ${lowWatermark} --set ${freeListener('stomp')}`
  const { ports } = await folder.start(`${inside} entrypoint ${settingsForAlarm}`)
  await folder.run(`${inside} rabbitmq-diagnostics ping --port ${ports.get('http')}`)
  // A second command does not inherit what the entry point has set for the broker.
  writeFileSync(join(folder.path, 'image/etc/rabbitmq/rabbitmq.conf'), 'channel_max = 77\n')
  const settings = await folder.run(`${inside} warren config show`)
  expect(settings).toMatch(/^channel_max += 77/m)
  expect(settings).toMatch(/^loopback_users.guest += true/m)
  await useLateParts(folder, `${inside} warren`, ports, 'image')
  await expectAlarmToEndAfterAborts({ host: '127.0.0.1', portOf: (each) => ports.get(each) ?? 0 })
})
