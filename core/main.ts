#!/usr/bin/env node
// The `warren` command. It stays tiny, so that an old Node gets a clear answer before newer syntax
// is loaded, and so that no command loads what it does not need.

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number)
if (major < 20 || (major === 20 && minor < 19)) {
  process.stderr.write(`warren: needs Node.js 20.19 or newer, this is ${process.versions.node}\n`)
  process.exitCode = 1
} else {
  // Until the broker reloads on them, the first would end it, and the second would open Node's debugger.
  if (process.argv[2] === 'start')
    for (const signal of ['SIGHUP', 'SIGUSR1']) process.on(signal, () => {})
  const { runCli } = await import('./cli/cli.ts')
  await runCli(process.argv, () => import('./cli/node-commands.ts'))
}
