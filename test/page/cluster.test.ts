// What the page shows of a cluster. A real one would take many seconds to start, so the test answers for its nodes.

import type { Page } from 'playwright-core'
import { expect, it } from 'vitest'
import { memberJson } from '../../gateways/http/cluster.ts'
import type { ClusterMember } from '../../shared/cluster.ts'
import { down, memberName, ringOf } from '../support/members.ts'
import { describePage } from '../support/page.ts'

describePage('a cluster on the management page', (use) => {
  const show = async (members: readonly ClusterMember[]): Promise<Page> => {
    const page = await use().open('queues')
    const [own] = (await use().api.get('/nodes')).body
    const json = members.map((member, index) => ({
      ...(index === 0 && own),
      ...memberJson(member, members),
    }))
    await page.route('**/api/nodes', (route) => route.fulfill({ json }))
    await use().go(page, 'nodes/warren%40mq2')
    await page.locator('.chart canvas').first().waitFor()
    await page.locator('.shard-group-legend').scrollIntoViewIfNeeded()
    return page
  }
  const rowOf = (page: Page, index: number) =>
    page.locator('tr', { has: page.getByRole('cell', { name: memberName(index), exact: true }) })
  const groupsIn = (page: Page, index: number) =>
    rowOf(page, index)
      .getByRole('img')
      .evaluateAll((all) => all.map((each) => each.getAttribute('title')))

  it('has three nodes with their groups and disks, and no column for zones', async () => {
    const page = await show(ringOf(3))
    expect(await groupsIn(page, 1)).toEqual([
      'shard group 0: holds',
      'shard group 1: leads',
      'shard group 2: holds',
    ])
    expect(await rowOf(page, 1).locator('.use').allTextContents()).toEqual(['12%', '30%'])
    expect(await page.getByRole('columnheader', { name: 'Zone' }).count()).toBe(0)
    await use().check(page, 'cluster-3')
  })

  it('has 15 nodes with zones, a node that is down, and a move', async () => {
    const move = { group: 12, from: memberName(14), to: memberName(2) }
    const changes = {
      0: { resizing: { move, text: `${move.to}: it is catching up`, movesLeft: 3 } },
      2: { replicas: [0, 1, 2, 12] },
      4: down,
      5: { groups: [4, 5] },
      14: { isLeaving: true },
    }
    const page = await show(ringOf(15, changes, ['eu-west-1a', 'eu-west-1b', 'eu-west-1c']))
    await page
      .getByText(/shard group 12 moves from warren@mq14 to warren@mq2.*3 moves are left/)
      .waitFor()
    expect(await groupsIn(page, 2)).toContain('shard group 12: holds, but is not in sync')
    await rowOf(page, 4).locator('.badge.bad:text("down")').waitFor()
    expect(await rowOf(page, 14).textContent()).toMatch(/eu-west-1c.*leaving/)
    await use().check(page, 'cluster-15')
  })

  it("has the holders of a queue's group on its page", async () => {
    const { api, clients } = use()
    const name = clients.name('orders')
    await (await clients.channel()).assertQueue(name)
    const page = await use().open('queues')
    const holders = [
      { name: memberName(1), role: 'leader', in_sync: true },
      { name: memberName(2), role: 'follower', in_sync: false },
      { name: memberName(3), role: 'down', in_sync: false },
    ]
    const json = { ...(await api.get(`/queues/%2F/${name}`)).body, shard_group: 1, holders }
    await page.route(new RegExp(`/api/queues/%2F/${name}\\?`), (route) => route.fulfill({ json }))
    await use().go(page, `queues/%2F/${name}`)
    const section = page.getByRole('region', { name: 'Replicas' })
    await section.getByText('shard group 1').scrollIntoViewIfNeeded()
    expect(await section.locator('dd').allTextContents()).toEqual([
      'leader',
      'follower, not in sync',
      'down',
    ])
    await use().photograph(page, 'queue-holders')
  })
})
