import { execFile } from 'node:child_process'
import { mkdtempDisposableSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { allScenarios } from '../../bench/scenarios/all.ts'

const main = fileURLToPath(new URL('../../dist/bench/main.js', import.meta.url))
const run = promisify(execFile)

test('a quick run starts Warren, measures and prints a table', async () => {
  // One for each kind of load: the others differ in numbers only.
  const only = ['throughput-1kib', 'latency-peer', 'declare-churn', 'http-overview', 'deep']
  const args = ['--quick', ...only.flatMap((name) => ['--only', name])]
  const { stdout, stderr } = await run(process.execPath, [main, ...args])
  expect(stdout).toMatch(/Warren: Warren \d/)
  expect(stdout).toMatch(/1 KiB, 1:1, auto-ack +\| +[\d.]+ .?.?msg\/s/)
  expect(stdout).toMatch(/p99 latency at half of the peer's maximum +\| +[\d.]+ [um]s/)
  expect(stdout).toMatch(/5 M x 16 B: drain +\| +[\d.]+ k msg\/s/)
  expect(stdout).toMatch(/GET \/api\/overview, 8 connections +\| +[1-9][\d.]* k? ?req\/s/)
  expect(stdout).not.toContain('not measured')
  // Whoever waits sees what it is at.
  expect(stderr).toContain('[1/')
})

test('each real client gets its messages through, and the page shows it', async () => {
  using out = mkdtempDisposableSync(join(tmpdir(), 'warren-bench-page-'))
  const only = '^(application-|start|operating|embedded|memory-|link-shovel-1kib)'
  await run(process.execPath, [main, '--quick', '--only', only, '--out', out.path])
  const page = readFileSync(join(out.path, 'benchmarks.md'), 'utf8')
  const titles = allScenarios
    .filter(({ name }) => new RegExp(only).test(name))
    .flatMap(({ metrics }) => metrics.map(({ title }) => title))
  const lines = page.split('\n')
  for (const title of titles)
    expect(
      lines.find((line) => line.startsWith(`| ${title} |`)),
      title,
    ).toMatch(/^\|[^|]+\| \d/)
  expect(page).not.toContain('Not measured')
})

test('a reader that closes the pipe causes no error', async () => {
  const listing = run(process.execPath, [main, '--list'])
  listing.child.stdout?.destroy()
  expect((await listing).stderr).toBe('')
})

test('a bad command line says so and ends with 2', async () => {
  const failure = await run(process.execPath, [main, '--rounds', 'many']).catch((error) => error)
  expect(failure).toMatchObject({ code: 2 })
  expect(String(failure.stderr)).toContain('--rounds')
})
