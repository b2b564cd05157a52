// A deletion with a mark hits the very exchange, binding or vhost that was shown, also over a restart.

import { expect, test } from 'vitest'
import { HttpApi } from '../support/http-api.ts'
import { keptData, killed } from '../support/restarts.ts'

const data = keptData()
const options = { listen: ['http' as const] }

test('a mark outlives a restart only with its thing, though ids are given out again', async () => {
  const first = await data.start(options)
  let api = new HttpApi(first)
  const [vhost, durable, transient] = [
    '/vhosts/v',
    '/exchanges/v/durable',
    '/exchanges/v/transient',
  ]
  const bindings = '/bindings/v/e/durable/e/transient'
  const declareTransient = () => api.put(transient).then(() => api.post(bindings))
  const paths = [`${bindings}/~`, transient, durable, vhost]
  const marks = () => Promise.all(paths.map(async (path) => (await api.get(path)).body.mark))
  const deleteWith = async (given: readonly string[]): Promise<number[]> => {
    const statuses = []
    for (const [index, mark] of given.entries())
      statuses.push((await api.delete(`${paths[index]}?mark=${mark}`)).status)
    return statuses
  }
  await api.put(vhost)
  await api.put(durable, { durable: true })
  await declareTransient()
  const before = await marks()
  await killed(first)

  api = new HttpApi(await data.start(options))
  await declareTransient()
  expect(await deleteWith(before.slice(0, 2))).toEqual([412, 412])
  expect(await deleteWith([...(await marks()).slice(0, 2), ...before.slice(2)])).toEqual([
    204, 204, 204, 204,
  ])
})
