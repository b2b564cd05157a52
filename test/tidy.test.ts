// What the linter cannot say about the house: who may import whom, and that nothing is left lying
// about. A finding names its file, so the message is the work order.

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { describe, expect, test } from 'vitest'
import { insertVerbs } from '../core/cli/verb-table.ts'
import { insertDocs } from '../core/node/config/render-docs.ts'
import { errorCodes } from '../shared/error-codes.ts'
import { warrenVersion } from '../shared/version.ts'
import type { Import, SourceFile } from './support/source-tree.ts'
import { filesBelow, root, sourcesBelow } from './support/source-tree.ts'

const product = [...sourcesBelow('core'), ...sourcesBelow('gateways'), ...sourcesBelow('shared')]
/** The management page, which runs in browsers. */
const pageFolder = 'gateways/http/page/'
const everything = [...product, ...sourcesBelow('bench'), ...sourcesBelow('test')]
const byPath = new Map(everything.map((file) => [file.path, file]))

/** What every folder may use of Node; `host`, `shard` and the rest of core are not restricted. */
const pureBuiltins = ['node:buffer', 'node:assert', 'node:crypto']
const isPure = (path: string): boolean => /^core\/(model|cluster\/rules)\//.test(path)

/** Entries of threads and processes: reached by URL or by name, not by import. */
const entries = [
  'core/main.ts',
  'core/broker-main.ts',
  'core/embedded/index.ts',
  'core/shard/worker.ts',
  'gateways/worker.ts',
  'gateways/http-worker.ts',
  'gateways/links-worker.ts',
  `${pageFolder}main.tsx`,
  'bench/main.ts',
]

/** What only the nodes of a cluster load, and the one file by which they do. */
const clusterFolder = 'core/cluster/'
const clusterEntry = 'core/cluster/node/commands.ts'

/** What protocols may use of the host beside its types. */
const hostForProtocols = [
  'gateways/host/protocol.ts',
  'gateways/host/heartbeat.ts',
  'gateways/host/tls/outgoing-tls.ts',
  'gateways/host/peer-address.ts',
  'gateways/host/http/request-source.ts',
  'gateways/host/setting-lookup.ts',
  'gateways/host/thread-share.ts',
]

/** The layers of core and their folders: each may import those after it, and none before. */
const coreFolders = Object.entries({
  cli: [],
  embedded: [],
  cluster: ['node', 'failover', 'nats', 'replica', 'rules'],
  node: ['supervisor', 'logging', 'backup', 'doctor', 'config'],
  shard: ['requests', 'operator', 'registry', 'dispatch', 'state'],
  store: [],
  model: 'stream queue delay dedup routing topology confirm log message time'.split(' '),
}).flatMap(([layer, folders]) => [`core/${layer}/`, ...folders.map((f) => `core/${layer}/${f}/`)])

/** The one file that uses what Node.js does not document. */
const nodeInternals = 'shared/system/node-internals.ts'

const generated = /^\/\/ GENERATED/

function textOf(path: string): string {
  return readFileSync(`${root}${path}`, 'utf8')
}

/** `core/model/queue/x.ts` -> `['core', 'model', 'queue']`. */
function foldersOf(path: string): string[] {
  return posix.dirname(path).split('/')
}

/** Why `from` may not have this import; undefined when it may. */
function fenceBroken(
  from: string,
  { specifier, file, typeOnly, byUrl }: Import,
): string | undefined {
  // The process is composed by URL, which is how core starts gateways without knowing them.
  if (byUrl) return undefined
  if (from.startsWith(pageFolder)) {
    // That API has whole numbers of 64 bits, which both of its clients read in the same way.
    const isOwn =
      file === undefined || file.startsWith(pageFolder) || file === 'shared/exact-json.ts'
    return isOwn ? undefined : 'the page knows the broker by its HTTP API alone'
  }
  if (file?.startsWith(pageFolder)) return 'only browsers can run the page'
  const [side = '', folder = ''] = foldersOf(from)
  if (file === undefined) return builtinBroken(from, specifier)
  const [otherSide = '', otherFolder = ''] = foldersOf(file)
  if (otherSide === 'shared') return undefined
  if (side !== otherSide) return `${side}/ may not import ${otherSide}/`
  if (side === 'core') return folder === '' ? undefined : coreBroken(from, file)
  if (side !== 'gateways' || folder === '' || folder === otherFolder) {
    return side === 'gateways' && folder !== '' ? layerBroken(from, file) : undefined
  }
  // The broker for tests puts a gateway together, as the files at the top of gateways/ do.
  if (folder === 'embedded') return undefined
  // What every protocol needs to log a client in, and to be a client of the bus.
  if ((otherFolder === 'bus' || otherFolder === 'login') && folder !== 'host') return undefined
  // Links are clients of other brokers, and speak to them with the codecs of the protocols.
  if (folder === 'links' && ['codec', 'mapping'].includes(foldersOf(file)[2] ?? ''))
    return undefined
  // The API plans a migration with what its links know of the old broker.
  if (folder === 'http' && file.startsWith('gateways/links/migration/old/')) return undefined
  if (otherFolder === 'host')
    return typeOnly || hostForProtocols.includes(file)
      ? undefined
      : `gateways/${folder}/ may import types only from gateways/host/`
  return `gateways/${folder}/ may not import gateways/${otherFolder}/`
}

function coreBroken(importer: string, imported: string): string | undefined {
  const [from, to] = [importer, imported].map((path) =>
    coreFolders.findLast((folder) => path.startsWith(folder)),
  )
  if (from === undefined || to === undefined) return 'every file of core belongs to a layer'
  // A record of an exchange holds its routing table, and both are needed to make one.
  if (from === 'core/model/topology/' && to === 'core/model/routing/') return undefined
  const isUpward = coreFolders.indexOf(to) < coreFolders.indexOf(from)
  return isUpward ? `${from} is below ${to} and may not import it` : undefined
}

function builtinBroken(from: string, specifier: string): string | undefined {
  const pure = from.startsWith('shared/') || isPure(from)
  if (!pure || !specifier.startsWith('node:') || pureBuiltins.includes(specifier)) return undefined
  if (from.startsWith('shared/bus/') && specifier === 'node:worker_threads') return undefined
  return from === nodeInternals ? undefined : `${posix.dirname(from)} may not use ${specifier}`
}

/** Inside a gateway: codec <- mapping <- session <- index. */
function layerBroken(from: string, to: string): string | undefined {
  const layers = ['codec', 'mapping', 'session']
  const own = layers.indexOf(foldersOf(from)[2] ?? '')
  const other = layers.indexOf(foldersOf(to)[2] ?? '')
  return own >= 0 && (other < 0 || other > own) ? `${layers[own]} may not import ${to}` : undefined
}

describe('imports', () => {
  test('stay inside the fences between core, gateways and shared, types included', () => {
    const broken = product.flatMap(({ path, imports }) =>
      imports.flatMap((each) => {
        const reason = fenceBroken(path, each)
        return reason === undefined ? [] : [`${path}: ${each.specifier}: ${reason}`]
      }),
    )
    expect(broken).toEqual([])
  })

  test('the scan sees every way to import, and the fences hold them', () => {
    const fake = (path: string, specifier: string, typeOnly = false): string | undefined => {
      const file = specifier.startsWith('.')
        ? posix.join(posix.dirname(path), specifier)
        : undefined
      return fenceBroken(path, { specifier, file, typeOnly, byUrl: false })
    }
    expect(
      fake('gateways/amqp091/session/x.ts', '../../../core/model/queue/y.ts', true),
    ).toBeDefined()
    expect(fake('core/shard/x.ts', '../../gateways/host/y.ts', true)).toBeDefined()
    expect(fake('shared/ids.ts', '../core/model/queue/y.ts', true)).toBeDefined()
    expect(fake('shared/ids.ts', 'node:fs')).toBeDefined()
    expect(fake('shared/bus/x.ts', 'node:worker_threads')).toBeUndefined()
    expect(fake('core/model/queue/x.ts', '../../shard/y.ts')).toBeDefined()
    expect(fake('core/shard/state/x.ts', '../shard.ts')).toBeDefined()
    expect(fake('core/shard/state/x.ts', '../../store/y.ts')).toBeUndefined()
    expect(fake('core/model/queue/x.ts', 'node:fs')).toBeDefined()
    expect(fake('gateways/amqp091/codec/x.ts', '../session/y.ts')).toBeDefined()
    expect(fake('gateways/amqp091/session/x.ts', '../../mqtt/index.ts')).toBeDefined()
    expect(fake('gateways/amqp091/session/x.ts', '../codec/y.ts')).toBeUndefined()
    expect(fake('gateways/amqp091/session/x.ts', '../../bus/y.ts')).toBeUndefined()
    expect(fake('gateways/bus/x.ts', '../amqp091/session/y.ts', true)).toBeDefined()
    expect(fake('gateways/bus/x.ts', '../host/connection.ts')).toBeDefined()
    expect(fake('gateways/host/x.ts', '../bus/y.ts', true)).toBeDefined()
    const commands = byPath.get('core/cli/node-commands.ts')
    expect(commands?.imports.map(({ specifier }) => specifier)).toContain(
      '../node/supervisor/node.ts',
    )
    const node = byPath.get('core/node/supervisor/node.ts')
    const byUrl = node?.imports.filter((each) => each.byUrl).map(({ file }) => file)
    expect(byUrl).toContain('core/shard/worker.ts')
    expect(byUrl).toContain('gateways/worker.ts')
  })

  test('name files that are there', () => {
    const missing = everything.flatMap(({ path, imports }) =>
      imports
        .filter(({ file }) => /\.tsx?$/.test(file ?? '') && !existsSync(`${root}${file}`))
        .map(({ specifier }) => `${path}: ${specifier}`),
    )
    expect(missing).toEqual([])
  })

  test('go round in no circle, those of types included', () => {
    // The models of the simulator still name each other.
    const isOld = (circle: string): boolean => circle.startsWith('test/sim/')
    expect(cycles(everything).filter((circle) => !isOld(circle))).toEqual([])
  })

  test('of packages are the dependencies, each with its reason in .packaging/README.md', () => {
    const explained = textOf('.packaging/README.md').match(/(?<=^\| `)[@\w][^` ]*(?=`)/gm)
    // Those of the page are in the files that are built of it.
    const onServer = product.filter(({ path }) => !path.startsWith(pageFolder))
    const used = onServer.flatMap(({ imports }) =>
      imports
        .filter(({ specifier, file }) => file === undefined && !specifier.startsWith('node:'))
        .map(({ specifier }) => /^(?:@[^/]+\/)?[^/]+/.exec(specifier)?.[0]),
    )
    const names = [...new Set(used)].sort()
    expect(names).toEqual(explained?.sort())
    // The build would bundle any other package, and users' audits would not see it.
    expect(names).toEqual(Object.keys(JSON.parse(textOf('package.json')).dependencies).sort())
  })
})

/** Files that import each other in a circle: of all that do, at least one circle. */
function cycles(files: readonly SourceFile[]): string[] {
  const found: string[] = []
  const done = new Set<string>()
  const visit = (path: string, trail: readonly string[]): void => {
    const at = trail.indexOf(path)
    if (at >= 0) found.push([...trail.slice(at), path].join(' -> '))
    if (at >= 0 || done.has(path)) return
    for (const { file, byUrl } of byPath.get(path)?.imports ?? [])
      if (file !== undefined && !byUrl) visit(file, [...trail, path])
    done.add(path)
  }
  for (const { path } of files) visit(path, [])
  return found
}

/**
 * The lines that look into the text of an error. A file that has such a text may have it under the bare
 * name `text` too, so that name is not looked into there either.
 */
function textDecisions(source: string): string[] {
  const ofError = /\b\w*(?:error|refusal)\??\.text\b/i
  const takenOut = /\{[^{}]*\btext\b[^{}]*\}(?:: (?:Refusal|PeerError)\b| = \S*error\b)/i
  if (!ofError.test(source) && !takenOut.test(source)) return []
  const text = `(?:${ofError.source}|(?<![\\w.])text)`
  const methods = 'includes|startsWith|endsWith|indexOf|search|match|matchAll'
  const asked = [
    `${text}\\??\\.(?:${methods})\\(`,
    `\\.(?:test|exec)\\([\\w.?]*${text}\\)`,
    `${ofError.source} [!=]== `,
  ]
  const decides = new RegExp(asked.join('|'), 'i')
  return source.split('\n').filter((line) => decides.test(line))
}

/** The lines that reach for a private member of somebody else's object. */
function privateAccesses(lines: readonly string[]): string[] {
  const ways = [
    /(?<!\bthis|\.)\._[a-zA-Z]/,
    /(?:\[|Reflect\.\w+\(\w+, )'_[a-zA-Z]\w*'/,
    /\{ (?:readonly )?_[a-zA-Z]+(?:\??: [\w{]| \} =)/,
    /\b(?:onconnection|onIncoming|readStop|useUserBuffer|writeQueueSize)\b/,
    /process\.binding|internalBinding|getOwnPropertySymbols|['"](?:node:)?(?:internal\/|_(?:http|tls|stream)_)/,
  ]
  return lines.filter(
    (line) => !/^\s*(\/\/|\/?\*)/.test(line) && ways.some((way) => way.test(line)),
  )
}

/** All files that are loaded from these on, also by URL. */
function reachedFrom(paths: readonly string[], except?: string): ReadonlySet<string> {
  const reached = new Set<string>()
  const visit = (path: string): void => {
    if (reached.has(path) || path === except) return
    reached.add(path)
    for (const { file } of byPath.get(path)?.imports ?? []) if (file !== undefined) visit(file)
  }
  for (const path of paths) visit(path)
  return reached
}

describe('files', () => {
  test('keep to their size: source 700 lines, test 900', () => {
    const large = everything
      .filter(({ path, lines }) => {
        const limit = path.startsWith('test/') ? 900 : 700
        return lines.length > limit && !generated.test(lines[0] ?? '')
      })
      .map(({ path, lines }) => `${path}: ${lines.length}`)
    expect(large).toEqual([])
  })

  test('are reached from an entry of the program', () => {
    const reached = reachedFrom(entries)
    const dead = product.map(({ path }) => path).filter((path) => !reached.has(path))
    expect(dead).toEqual([])
  })

  test('for clusters are not loaded by a node that is in none', () => {
    const isForClusters = (path: string): boolean => path.startsWith(clusterFolder)
    expect([...reachedFrom([clusterEntry])].filter(isForClusters)).not.toEqual([])
    const ofNode = entries.filter((path) => !path.startsWith('bench/'))
    expect([...reachedFrom(ofNode, clusterEntry)].filter(isForClusters)).toEqual([])
  })

  test('have names that say what they are', () => {
    const empty = /^(utils?|helpers?|managers?|misc|common|data|info)$/
    const vague = everything
      .map(({ path }) => path)
      .filter((path) =>
        posix
          .basename(path.replace(/x$/, ''), '.ts')
          .split(/[-.]/)
          .some((word) => empty.test(word)),
      )
    expect(vague).toEqual([])
  })

  test('open with their purpose', () => {
    const silent = product.filter(({ text }) => !/^(\/\/ |\/\*\*|#!)/.test(text))
    expect(silent.map(({ path }) => path)).toEqual([])
  })

  test('hold no leftover notes to ourselves', () => {
    const note = new RegExp(`\\b(${['FIX', 'TO', 'X', 'HA'].join('|')})(?:ME|DO|XX|CK)\\b`)
    const left = everything.flatMap(({ path, lines }) =>
      lines.flatMap((line, index) => (note.test(line) ? [`${path}:${index + 1}: ${line}`] : [])),
    )
    expect(left).toEqual([])
  })

  test('of the pure folders use no chance and no clock', () => {
    const impure = /\b(Math\.random|Date\.now|new Date|performance\.now|process\.hrtime)\b/
    const found = product.filter(({ path, text }) => isPure(path) && impure.test(text))
    expect(found.map(({ path }) => path)).toEqual([])
  })

  test('of gateways decide nothing by the text of an error: it has a reason', () => {
    const found = product
      .filter(({ path }) => path.startsWith('gateways/'))
      .flatMap(({ path, text }) => textDecisions(text).map((line) => `${path}: ${line}`))
    expect(found).toEqual([])
    const broken = [
      "if (reply.error?.text.includes('limit')) refuse()",
      'const code = /localhost/.test(error.text) ? 11 : 8',
      "const isRule = ({ text }: Refusal) => text.startsWith('queue')",
      "const { text } = reply.error; return text.endsWith('not found')",
      "if (refusal.text === 'ACCESS_REFUSED') refuse()",
    ]
    expect(broken.flatMap(textDecisions)).toEqual(broken)
    const good = ['log.error(error.text)', "if (frame.text.startsWith('/queue/')) declare()"]
    expect(good.flatMap(textDecisions)).toEqual([])
  })

  test('use private APIs only where each has a test', () => {
    const allowed = [nodeInternals, 'gateways/host/http/websocket-limits.ts']
    const found = product.flatMap(({ path, lines }) =>
      allowed.includes(path) ? [] : privateAccesses(lines).map((line) => `${path}: ${line}`),
    )
    expect(found).toEqual([])
    const broken = [
      'const fd = (socket as Inner)._handle?.fd',
      "const below = socket['_parent']",
      "const below = Reflect.get(socket, '_parent')",
      'const { _parent: below } = socket as Inner',
      'parser.onIncoming = skip',
      "process.binding('tcp_wrap')",
      'const key = Object.getOwnPropertySymbols(socket).find(isHandle)',
    ]
    expect(privateAccesses(broken)).toEqual(broken)
  })

  test('at the top level are the ones agreed upon', () => {
    const fixed = [
      'bench',
      'core',
      'docs',
      'gateways',
      'shared',
      'test',
      'README.md',
      'tsconfig.json',
    ]
    const npm = ['package.json', 'package-lock.json', 'node_modules', 'dist']
    // What git ignores; a broker that was started here leaves its data.
    const ignored = /^warren-data$|\.(log|cpuprofile|tgz|deb)$/
    const extra = readdirSync(root).filter(
      (name) =>
        !name.startsWith('.') &&
        !fixed.includes(name) &&
        !npm.includes(name) &&
        !ignored.test(name),
    )
    expect(extra).toEqual([])
  })
})

describe('documents', () => {
  const pages = ['docs', 'core', 'gateways', 'shared', 'test', 'bench', '.packaging'].flatMap(
    (folder) => filesBelow(folder, '.md'),
  )

  test('SETTINGS.md has the current tables (`npm run docs` writes them)', () => {
    const text = textOf('docs/reference/settings.md')
    expect(text).toBe(insertDocs(text))
  })

  test('docs/reference/command-line.md names every verb (`npm run docs` writes them)', () => {
    const text = textOf('docs/reference/command-line.md')
    expect(text).toBe(insertVerbs(text))
  })

  test('ERRORS.md explains every error code, and the broker uses each of them', () => {
    const explained = textOf('docs/reference/errors.md').match(/(?<=^### ).*/gm)
    expect(explained?.sort()).toEqual([...errorCodes].sort())
    const users = product.filter(({ path }) => path !== 'shared/error-codes.ts')
    const unused = errorCodes.filter(
      (code) => !users.some(({ text }) => text.includes(`'${code}'`)),
    )
    expect(unused).toEqual([])
  })

  test('README.md stays short enough to be read: 9 KB', () => {
    expect(Buffer.byteLength(textOf('README.md'))).toBeLessThanOrEqual(9000)
  })

  test('that people write have at most 20 KB', () => {
    const generatedPage = 'docs/reference/settings.md'
    const large = pages
      .filter((page) => page !== generatedPage)
      .filter((page) => Buffer.byteLength(textOf(page)) > 20_000)
    expect(large).toEqual([])
  })

  test('link to files and headings that are there', () => {
    const broken = ['README.md', ...pages].flatMap((page) =>
      linksOf(textOf(page))
        .filter((link) => !isThere(page, link))
        .map((link) => `${page}: ${link}`),
    )
    expect(broken).toEqual([])
  })

  test.each(['core', 'gateways', 'shared', 'test'])(
    '%s/README.md names files that are there',
    (folder) => {
      const text = textOf(`${folder}/README.md`)
      const named = [...text.matchAll(/`([\w.-]+(?:\/[\w.-]+)*(?:\.ts|\/))`/g)].map(
        ([, path]) => path,
      )
      expect(named.length).toBeGreaterThan(0)
      const missing = named.filter(
        (path) => !existsSync(`${root}${folder}/${path}`) && !existsSync(`${root}${path}`),
      )
      expect(missing).toEqual([])
    },
  )
})

/** Targets of the links of a page that lead to files of ours. */
function linksOf(text: string): string[] {
  return [...text.matchAll(/\]\(([^)\s]+)\)/g)]
    .map(([, link = '']) => link)
    .filter((link) => !/^\w+:/.test(link))
}

function isThere(page: string, link: string): boolean {
  const [path = '', heading] = link.split('#')
  const file = path === '' ? page : posix.join(posix.dirname(page), path)
  if (!existsSync(`${root}${file}`)) return false
  return heading === undefined || headingsOf(textOf(file)).includes(heading)
}

/** The anchors that a page's headings get. */
function headingsOf(text: string): string[] {
  return [...text.matchAll(/^#+ (.*)$/gm)].map(([, title = '']) =>
    title
      .toLowerCase()
      .replace(/[^\w\s-]/g, '')
      .replaceAll(' ', '-'),
  )
}

describe('packages', () => {
  interface LockedPackage {
    readonly resolved?: string
    readonly optionalDependencies?: Readonly<Record<string, string>>
  }

  const manifest = JSON.parse(textOf('package.json')) as { version: string; license: string }
  const { packages } = JSON.parse(textOf('package-lock.json')) as {
    packages: Readonly<Record<string, LockedPackage>>
  }

  test('the version in the code is the one of package.json', () => {
    expect(warrenVersion).toBe(manifest.version)
  })

  test('the lock file names no registry but the public one', () => {
    const foreign = Object.values(packages).filter(
      ({ resolved }) => resolved?.startsWith('https://registry.npmjs.org/') === false,
    )
    expect(foreign).toEqual([])
  })

  // npm leaves out what the registry it was written against lacks; `npm ci` then refuses the file.
  test('the lock file has every optional package of every platform', () => {
    const missing = Object.values(packages).flatMap(({ optionalDependencies = {} }) =>
      Object.keys(optionalDependencies).filter((name) => !(`node_modules/${name}` in packages)),
    )
    expect(missing).toEqual([])
  })
})
