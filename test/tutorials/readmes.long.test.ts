// The JavaScript programs in the READMEs run as they stand there, on other ports, and print what their
// comments say (`// prints ...`). A program begins where something is imported; the examples that follow
// it on the page belong to it.

import { readFileSync } from 'node:fs'
import { afterEach, expect, it } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { describeBrokers, PROFILES } from '../support/profiles.ts'
import type { Program } from '../support/program.ts'
import { runProgram } from '../support/program.ts'
import { filesBelow, root } from '../support/source-tree.ts'

const pages = ['README.md', ...filesBelow('docs', '.md')]
  // The first needs the installed package (test/package/install.check.ts), and the second is a server.
  .filter((path) => !['docs/start/testing.md', 'docs/messaging/webhooks.md'].includes(path))

/** Usual port -> protocol, as the broker announces its listeners. */
const protocols = {
  5672: 'amqp',
  1883: 'mqtt',
  5552: 'stream',
  15672: 'http',
  15674: 'http/web-stomp',
} as const

function programsOf(page: string): string[] {
  const programs: string[] = []
  for (const [, code = ''] of readFileSync(`${root}${page}`, 'utf8').matchAll(
    /^```js\n(.*?)^```$/gms,
  )) {
    if (/^import /m.test(code)) programs.push(code)
    else programs.push(`${programs.pop() ?? ''}{\n${code}}\n`)
  }
  return programs
}

function onPortsOf(broker: Broker, code: string): string {
  return Object.entries(protocols).reduce(
    (text, [port, protocol]) =>
      text.replace(
        new RegExp(`\\b${port}\\b`, 'g'),
        String(protocol === 'amqp' ? broker.port : broker.portOf(protocol)),
      ),
    code,
  )
}

const programs = pages.flatMap((page) =>
  programsOf(page).map((code, index) => ({ title: `${page}, program ${index + 1}`, code })),
)

describeBrokers(
  'examples in the READMEs',
  (use) => {
    const running: Program[] = []

    afterEach(async () => {
      for (const program of running.splice(0)) await program.stop()
    })

    it.each(programs)('$title', async ({ code }) => {
      const lines = [...code.matchAll(/\/\/ prints (.*)$/gm)].map(([, line = '']) => line)
      expect(lines.length).toBeGreaterThan(0)
      const program = onPortsOf(use().broker, code)
      running.push(runProgram(process.execPath, ['--input-type=module', '--eval', program], {}))
      for (const line of lines) await running.at(-1)?.prints(line)
    })
  },
  {
    warrenOnly: true,
    listen: ['mqtt', 'stream', 'http', 'http/web-stomp'],
    alone: true,
    profiles: PROFILES.filter((profile) => profile.name === '3 shards'),
  },
)
