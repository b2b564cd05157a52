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
import { homedir, tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { expectAlarmToEndAfterAborts, lowWatermark } from '../support/kept-memory.ts'
import { amqpOnly, announcedPorts, freeListener } from '../support/listeners.ts'
import { isNightly } from '../support/nightly.ts'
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
/** Downloads are kept here from run to run, as `.ci/node-path` keeps its own. */
const downloads = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'warren-ci')
const pnpm = 'pnpm@12.32.0'
const pageCommands =
  readFileSync(`${root}docs/start/install.md`, 'utf8').match(/^(npm install|pnpm add) .*/gm) ?? []
const fromGit = pageCommands.filter((command) => command.includes('$URL'))
const [usualCommand, ...otherCommands] = pageCommands.filter((each) => !fromGit.includes(each))
const brokers: Program[] = []
let packed: Packed
let tarball: string
let gitUrl: string

/** An empty folder, and a shell in it with one version of Node.js. Global installations stay in the folder. */
class Folder {
  readonly path = mkdtempSync(join(work, 'folder-'))
  private readonly env: Record<string, string>

  constructor(age?: NodeAge) {
    const PATH = paths.get(age) ?? process.env['PATH'] ?? ''
    const global = join(this.path, 'global')
    this.env = {
      ...amqpOnly,
      PATH: `${global}/bin:${downloads}/${pnpm}/node_modules/.bin:${PATH}`,
      XDG_STATE_HOME: this.path,
      PNPM_HOME: global,
      pnpm_config_store_dir: join(downloads, 'pnpm-store'),
      pnpm_config_prefer_offline: 'true',
      npm_config_prefix: global,
      npm_config_prefer_offline: 'true',
      npm_config_audit: 'false',
    }
  }

  async run(command: string): Promise<string> {
    const options = { cwd: this.path, env: { ...process.env, ...this.env } }
    const { stdout } = await promisify(execFile)('sh', ['-ec', command], options)
    return stdout.trim()
  }

  /** Runs a command of the manual in a new project. */
  async install(command = ''): Promise<void> {
    writeFileSync(join(this.path, 'package.json'), '{}')
    if (!fromGit.includes(command)) cpSync(tarball, join(this.path, packed.filename))
    await this.run(`URL='${gitUrl}'; ${command}`)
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
  // The name needs msgpackr to keep U+FEFF, and the pattern needs re2js.
  const name = `\ufeff${'a'.repeat(70)}`
  const definitions = `queues: [{ name: "${name}", vhost: /, durable: true }]
policies: [{ name: matched, vhost: /, pattern: "a{70}", definition: { max-length: 1 } }]
#${'-'.repeat(200_000)}`
  writeFileSync(join(folder.path, cwd, 'long.yaml'), definitions)
  await folder.run(`${warren} import_definitions long.yaml --port ${http}`)
  const queues = await folder.run(
    `${warren} list_queues name policy --formatter json --port ${http}`,
  )
  expect(JSON.parse(queues)).toContainEqual({ name, policy: 'matched' })
  for (const page of ['', 'docs/']) {
    expect(await (await fetch(`http://127.0.0.1:${http}/${page}`)).text()).toContain('<title>')
  }
}

/** A gateway process gets a flag for its heap, which must not cost it the compile cache. */
async function checkGatewayProcess(folder: Folder): Promise<void> {
  const probe = `const { getHeapStatistics, cachedDataVersionTag } = require('node:v8')
    const heap = { young: getHeapStatistics().heap_size_limit / 2 ** 20 - 1000, tag: cachedDataVersionTag() }
    const name = require('node:worker_threads').isMainThread ? require('node:path').basename(process.argv[1]) : 'thread'
    const cache = require('node:module').getCompileCacheDir()
    require('node:fs').writeFileSync(name + '.json', JSON.stringify({ ...heap, cache }))`
  writeFileSync(join(folder.path, 'probe.cjs'), probe)
  const { broker } = await folder.start(
    "env NODE_OPTIONS='--max-old-space-size=1000 --require ./probe.cjs' node_modules/.bin/warren start --set gateways.amqp.isolation=process",
  )
  await broker.stop()
  const [node, gateway, thread] = ['warren', 'process.cjs', 'thread'].map((name) =>
    JSON.parse(readFileSync(join(folder.path, `${name}.json`), 'utf8')),
  )
  expect(gateway.young).toBeLessThanOrEqual(48)
  expect(gateway.tag).toBe(node.tag)
  for (const { cache } of [gateway, thread]) expect(cache).toContain('broker/dist/compile-cache')
}

/** Packs a copy of the sources, because packing replaces dist/. */
async function pack(): Promise<void> {
  const copy = new Folder()
  for (const name of readdirSync(root)) {
    if (['.git', 'dist', 'node_modules', 'warren-data'].includes(name)) continue
    cpSync(join(root, name), join(copy.path, name), { recursive: true })
  }
  if (isNightly) {
    await copy.run(`git init --quiet; git add .
      git -c user.name=test -c user.email=test@example.invalid commit --quiet --message sources`)
  }
  gitUrl = `git+file://${copy.path}`
  symlinkSync(join(root, 'node_modules'), join(copy.path, 'node_modules'))
  packed = Object.values(JSON.parse(await copy.run('npm pack --json --silent')))[0] as Packed
  tarball = join(copy.path, packed.filename)
}

beforeAll(async () => {
  const nodes = ages.map(async (age) => {
    const folder = await new Folder().run(`'${root}.ci/node-path' ${nodeVersions[age]}`)
    paths.set(age, `${folder}:${process.env['PATH']}`)
  })
  const pnpmFolder = join(downloads, pnpm)
  const getPnpm = `test -e '${pnpmFolder}/node_modules/.bin/pnpm' || npm install --prefix '${pnpmFolder}' ${pnpm}`
  await Promise.all([pack(), new Folder().run(getPnpm), ...nodes])
})

afterAll(async () => {
  await Promise.all(brokers.map((broker) => broker.stop()))
  rmSync(work, { recursive: true })
})

test('the manual installs by npm and pnpm, locally and globally, from a tarball and from git', () => {
  const kinds = ['npm --save-dev', 'npm --global', 'pnpm --save-dev', 'pnpm --global']
  for (const commands of [[usualCommand, ...otherCommands], fromGit])
    expect(commands.map((each) => each?.replace(/ \w+ (\S+).*/, ' $1'))).toEqual(kinds)
})

test('the tarball has no code of libraries but that of the page', async () => {
  const { entryCount, size, unpackedSize } = packed
  console.log(`npm package: ${entryCount} files, ${size} bytes, ${unpackedSize} unpacked`)
  const licences = await new Folder().run(`tar -xzOf '${tarball}' package/dist/LICENCES`)
  const bundled = licences.match(/^\S+(?= [\d.]+ \(.*\)$)/gm)
  expect(bundled).toEqual(expect.arrayContaining(['preact', 'uplot']))
  const { dependencies } = JSON.parse(readFileSync(`${root}package.json`, 'utf8'))
  expect(bundled?.filter((name) => name in dependencies)).toEqual([])
})

// From git, each installs all tools of the build and runs it.
test.concurrent.each([...otherCommands, ...(isNightly ? fromGit : [])])('%s', async (command) => {
  const folder = new Folder()
  await folder.install(command)
  const warren = command.includes('--global') ? 'global/bin/warren' : 'node_modules/.bin/warren'
  const { broker, ports } = await folder.start(`${warren} start`)
  await useLateParts(folder, warren, ports)
  await broker.stop()
  // What a plain `pnpm install` needs has to be saved with the project.
  if (command.startsWith('pnpm add --save-dev')) await folder.run('pnpm install')
})

test.concurrent.each(ages)('the %s Node.js installs it and runs the first example', async (age) => {
  const folder = new Folder(age)
  const version = await folder.run('node --print process.versions.node')
  // `.ci/node-path` names its folders by their versions.
  expect(paths.get(age)?.split(':')[0]).toContain(`/node-${version}/`)
  expect(version).toMatch(nodeVersions[age] || /^26\./)
  await folder.install(`${usualCommand} amqplib@2`)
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

  await broker.stop()
  expect(existsSync(join(folder.path, 'warren/clean-stop'))).toBe(true)
  await checkGatewayProcess(folder)

  writeFileSync(join(folder.path, 'first.mjs'), firstExample('docs/start/testing.md'))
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
  // A start does not load every library, and files have been taken out of all.
  await folder.run(`cd usr/lib/warren; ./node --eval "
    for (const name of Object.keys(require('./package.json').dependencies).reverse()) require(name)"`)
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
  expect(size).toBeLessThan(160e6)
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
