// Runs `warren start`, and passes operators' commands from the parent process on to the node.

import { createRequire } from 'node:module'

const { start } = createRequire(import.meta.url)('../../dist/core/cli/node-commands.cjs')
const [dataDir, ...set] = process.argv.slice(2)
const node = await start({ dataDir, set })
process.on('message', async ({ request, command }) => {
  process.send({ request, reply: await node?.admin(command) })
})
