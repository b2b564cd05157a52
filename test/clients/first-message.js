// Follows docs/start/first-message.md: saves each program in an empty folder, and runs the command that the page
// gives for it, against the broker at AMQP_URL.

import assert from 'node:assert/strict'
import { execSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'

const { hostname, port } = new URL(process.env.AMQP_URL)
const page = readFileSync(new URL('../../docs/start/first-message.md', import.meta.url), 'utf8')
const programs = [...page.matchAll(/Save this as `(.*?)`, then run `(.*?)`.*?```\w+\n(.*?)```/gs)]
assert.equal(programs.length, 6)

for (const [, file, command, code] of programs) {
  test(file, (context) => {
    const cwd = mkdtempSync(join(tmpdir(), 'warren-hello-'))
    context.after(() => rmSync(cwd, { recursive: true }))
    writeFileSync(join(cwd, file), code.replace('localhost', hostname).replace('5672', port))
    assert.match(execSync(command, { cwd, encoding: 'utf8', timeout: 300_000 }), /Hello, Warren!$/m)
  })
}
