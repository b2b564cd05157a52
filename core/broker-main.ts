#!/usr/bin/env node
// The command `warren-broker`, which `npx` runs because the package has that name. It is `warren`, except that
// it starts the broker if it gets no verb.

const [first] = process.argv.slice(2)
if (first === undefined || /^(-[cds]|--(config|data-dir|set)(=|$))/.test(first)) {
  process.argv.splice(2, 0, 'start')
}
await import('./main.ts')
