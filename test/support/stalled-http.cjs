// Preloaded into all threads of a node. A request with the query `stall=FILE` creates that file, and blocks the thread
// that serves it until the file is removed.

const { subscribe } = require('node:diagnostics_channel')
const { existsSync, writeFileSync } = require('node:fs')

subscribe('http.server.request.start', ({ request }) => {
  const file = new URL(request.url, 'http://node').searchParams.get('stall')
  if (file === null) return
  writeFileSync(file, '')
  const neverNotified = new Int32Array(new SharedArrayBuffer(4))
  while (existsSync(file)) Atomics.wait(neverNotified, 0, 0, 10)
})
