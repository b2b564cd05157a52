// This build opens the data directories of all releases. `versions/` has one of each, as `kill -9` left it, and one of
// 7094209 on which 7c31f837 has run since. Those of clusters are in test/cluster/versions/.
//
// With RECORD_VERSION=1, that of this version is added. RECORD_MAIN names the `main.js` of another build instead, and
// RECORD_VERSION then its archive.

import { mkdtempSync, readdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { keptData, killed } from '../support/restarts.ts'
import { archiveTo, recording, unpackTo } from './archives.ts'
import * as things from './stored-things.ts'

const folder = fileURLToPath(new URL('./versions/', import.meta.url))
const data = keptData()
const options = { listen: ['http', 'mqtt', 'stream'], settings: things.settings }
const hasApi = (archive: string): boolean => !archive.startsWith('7094209')

it.runIf(recording)('records a data directory', async () => {
  const { archive, main } = recording as NonNullable<typeof recording>
  const broker = await data.start({
    main,
    listen: options.listen.slice(hasApi(archive) ? 0 : 1),
    settings: [...things.settings, ...things.firstSettings],
  })
  if (hasApi(archive)) await things.storeDefinitions(broker)
  await things.storeMessages(broker, data.path)
  await killed(broker)
  archiveTo(join(folder, archive), data.path)
})

it.each(readdirSync(folder))('opens %s', async (archive) => {
  data.path = mkdtempSync(join(tmpdir(), 'warren-version-'))
  unpackTo(data.path, join(folder, archive))
  const broker = await data.start(options)
  if (hasApi(archive)) await things.expectDefinitions(broker)
  await things.expectMessages(broker)
  expect(broker.process?.output()).not.toContain('[error]')
})
