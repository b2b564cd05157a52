// The picture of a virtual host's exchanges and queues, and the ways that messages take through it.

import type { Locator, Page } from 'playwright-core'
import { expect, it, onTestFinished } from 'vitest'
import { MqttClients } from '../support/mqtt-clients.ts'
import { describePage } from '../support/page.ts'
import { eventually } from '../support/wait.ts'

function stepsOn(page: Page): Locator {
  return page.getByRole('list', { name: 'Steps of the message' }).getByRole('listitem')
}

/** Waits until the page says that these queues get the message. */
function expectQueues(page: Page, queues: readonly string[]): Promise<void> {
  const getters = stepsOn(page).filter({ has: page.getByText('gets it', { exact: true }) })
  return expect
    .poll(async () => (await getters.getByRole('link').allTextContents()).sort())
    .toEqual(queues.toSorted())
}

describePage('the topology on the management page', (use) => {
  it('says which queues get a message, as the broker does, and which binding is wrong', async () => {
    const { api, clients } = use()
    const channel = await clients.channel()
    const name = clients.name('shop')
    const queues = ['billing', 'mail', 'audit', 'stock', 'rest'].map((each) => `${name}.${each}`)
    const [billing, mail, audit, stock, rest] = queues as [string, string, string, string, string]
    for (const queue of queues) await channel.assertQueue(queue)
    await channel.assertExchange(`${name}.unrouted`, 'fanout')
    await channel.assertExchange(`${name}.kinds`, 'headers')
    await channel.assertExchange(name, 'topic', { alternateExchange: `${name}.unrouted` })
    await channel.bindQueue(billing, name, 'order.*.paid')
    await channel.bindQueue(mail, name, 'order.#')
    await channel.bindQueue(audit, name, '#.paid.#')
    await channel.bindExchange(`${name}.kinds`, name, 'order.*.*')
    await channel.bindQueue(stock, `${name}.kinds`, '', { 'x-match': 'any', size: 3, kind: 'book' })
    await channel.bindQueue(rest, `${name}.unrouted`, '')

    const page = await use().open('topology')
    await page.getByLabel('A message to exchange').selectOption(name)
    await page.getByRole('button', { name: 'Add a header' }).click()
    await page.getByLabel('Name', { exact: true }).fill('size')
    await page.getByLabel('Type').selectOption('Number')
    for (const [key, size] of [
      ['order.17.paid', 3],
      ['order', 3],
      ['order.17.paid', 4],
      ['paid', 4],
      ['other', 4],
      ['', 4],
    ] as const) {
      for (const queue of queues) await channel.purgeQueue(queue)
      channel.publish(name, key, Buffer.from('a'), { headers: { size } })
      const got = async (): Promise<string[]> => {
        const lengths = await Promise.all(queues.map((queue) => channel.checkQueue(queue)))
        return lengths.flatMap(({ messageCount, queue }) => (messageCount > 0 ? [queue] : []))
      }
      await eventually(`somebody gets ${key}`, async () => (await got()).length > 0)
      await page.getByLabel('with routing key').fill(key)
      await page.getByLabel('Value').fill(`${size}`)
      await expectQueues(page, await got())
    }

    await page.getByLabel('with routing key').fill('order.17.paid')
    await page.getByLabel('Filter by name').fill(name)
    await page
      .getByRole('region', { name: 'Topology' })
      .getByRole('link', { name: billing })
      .waitFor()
    await use().check(page, 'topology')
    const wrong = stepsOn(page).filter({ hasText: '#.paid.#' })
    await wrong.getByRole('button', { name: 'Remove' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Remove' }).click()
    await wrong.waitFor({ state: 'detached' })
    expect(await stepsOn(page).getByRole('link', { name: audit }).count()).toBe(0)

    // Who may not write to a queue may not take its bindings away.
    await api.put(`/users/${name}`, { password: name, tags: 'management' })
    const patterns = { configure: '', write: `^${mail.replaceAll('.', '\\.')}$`, read: '.*' }
    await api.put(`/permissions/%2F/${name}`, patterns)
    const query = new URLSearchParams({ exchange: name, key: 'order.17.paid' })
    const theirs = await use().open(`topology?${query}`, name)
    await stepsOn(theirs)
      .filter({ hasText: mail })
      .getByRole('button', { name: 'Remove' })
      .waitFor()
    expect(await stepsOn(theirs).filter({ hasText: billing }).count()).toBe(1)
    expect(await theirs.getByRole('button', { name: 'Remove' }).count()).toBe(1)
  })

  it('tells a text from a number, takes commas and CC, and answers for what its form shows', async () => {
    const { clients } = use()
    const channel = await clients.channel()
    const [name, text, comma, copy] = ['kinds', 'text', 'comma', 'copy'].map((each) =>
      clients.name(each),
    ) as [string, string, string, string]
    await channel.assertExchange(name, 'headers', { alternateExchange: 'amq.direct' })
    for (const queue of [text, comma, copy]) await channel.assertQueue(queue)
    await channel.bindQueue(text, name, '', { code: '2' })
    await channel.bindQueue(comma, name, '', { code: 'a, b' })
    await channel.bindQueue(copy, 'amq.direct', copy)
    const page = await use().open('topology')
    await page.getByLabel('A message to exchange').selectOption(name)
    await page.getByRole('button', { name: 'Add a header' }).click()
    await page.getByLabel('Name', { exact: true }).fill('code')
    await page.getByLabel('Value').fill('2')
    await expectQueues(page, [text])
    await page.getByLabel('Value').fill('a, b')
    await expectQueues(page, [comma])
    await page.getByLabel('Type').selectOption('Number')
    await page.getByRole('alert').getByText('code').waitFor()
    expect(await stepsOn(page).count()).toBe(0)
    await page.getByLabel('Value').fill('2')
    await page.getByText('it would be dropped').waitFor()
    await page.getByText('Further keys').click()
    await page.getByLabel('CC, a key', { exact: false }).first().fill(`none\n${copy}`)
    await expectQueues(page, [copy])
    await page.getByText('this alternate exchange takes over').waitFor()
    await use().check(page, 'topology-headers')

    await page.getByLabel('with routing key').fill('typed before')
    await use().go(page, 'topology')
    await expect.poll(() => page.getByLabel('with routing key').inputValue()).toBe('')
    expect(await page.getByLabel('A message to exchange').inputValue()).toBe('')
    await use().go(page, `topology?exchange=amq.default&key=${text}`)
    await expectQueues(page, [text])
    expect(await page.getByLabel('with routing key').inputValue()).toBe(text)
  })

  it('tells of internal exchanges, full queues and MQTT subscribers, and follows dead letters', async () => {
    const { clients } = use()
    const channel = await clients.channel()
    const name = clients.name('plant')
    const [inner, failed, full, work, parked] = ['inner', 'failed', 'full', 'work', 'parked'].map(
      (each) => `${name}-${each}`,
    ) as [string, string, string, string, string]
    await channel.assertExchange(inner, 'fanout', { internal: true })
    await channel.assertExchange(failed, 'fanout')
    await channel.assertQueue(full, {
      exclusive: true,
      maxLength: 0,
      arguments: { 'x-overflow': 'reject-publish' },
    })
    await channel.assertQueue(work, { exclusive: true, deadLetterExchange: failed })
    await channel.assertQueue(parked, { exclusive: true })
    for (const queue of [full, work]) await channel.bindQueue(queue, 'amq.topic', `${name}.*`)
    await channel.bindQueue(work, inner, '')
    await channel.bindQueue(parked, failed, '')
    const subscribers = new MqttClients(clients.broker)
    onTestFinished(() => subscribers.tidy())
    await (await subscribers.connect()).client.subscribeAsync(`${name}/+`, { qos: 0 })

    const page = await use().open(`topology?exchange=${inner}&filter=${name}`)
    await page.getByRole('status').getByText('The exchange is internal').waitFor()
    await page.getByLabel('A message to exchange').selectOption('amq.topic')
    await page.getByLabel('with routing key').fill(`${name}.1`)
    await page
      .getByText('would get a nack. 1 queue and MQTT subscribers of QoS 0 would get it.')
      .waitFor()
    await stepsOn(page).filter({ hasText: full }).getByText('The queue is full').waitFor()
    await stepsOn(page).filter({ hasText: parked }).getByText('would get the dead letter').waitFor()
    await expect.poll(() => page.locator('.dead-letters.taken').count()).toBe(1)
    await page.locator('.node.passed', { hasText: parked }).waitFor()
    await page.locator('.topology').scrollIntoViewIfNeeded()
    await use().photograph(page, 'topology-dead-letters')
  })

  it('scrolls to the answer, and the picture to the queue', async () => {
    const { clients } = use()
    const channel = await clients.channel()
    const name = clients.name('far')
    await channel.assertExchange(name, 'fanout')
    for (let i = 10; i < 30; i++) {
      await channel.assertExchange(`${name}.${i}`, 'fanout')
      await channel.assertQueue(`${name}.${i}`, { exclusive: true })
      await channel.bindQueue(`${name}.${i}`, `${name}.${i}`, '')
    }
    await channel.bindExchange(`${name}.29`, name, '')
    const headers = JSON.stringify(Array.from({ length: 20 }, (_, i) => [`h${i}`, '', 'String']))
    const page = await use().open(
      `topology?${new URLSearchParams({ exchange: name, headers, filter: name })}`,
    )
    const answer = page.getByText('1 queue would get it.')
    await expect.poll(async () => (await answer.boundingBox())?.y).toBeLessThan(780)
    const picture = await page.locator('.topology').boundingBox()
    const queue = page.locator('.node.queue.passed')
    await expect
      .poll(async () => (await queue.boundingBox())?.y)
      .toBeLessThan((picture?.y ?? 0) + (picture?.height ?? 0))
  })

  it('folds many queues into one', async () => {
    const { clients } = use()
    const channel = await clients.channel()
    const name = clients.name('many')
    await channel.assertExchange(name, 'direct')
    await Promise.all(
      Array.from({ length: 300 }, async (_, i) => {
        await channel.assertQueue(`${name}.${i}`, { exclusive: true })
        await channel.bindQueue(`${name}.${i}`, name, `key.${i}`)
      }),
    )
    const page = await use().open(`topology?filter=${name}`)
    await page.getByRole('button', { name: '294 more queues' }).click()
    await page.getByRole('link', { name: `${name}.299` }).waitFor()
    await use().photograph(page, 'topology-many')
  })
})
