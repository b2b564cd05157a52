import { doesNotReject, rejects, deepStrictEqual as same } from 'node:assert'
import { after, afterEach, beforeEach, describe, it } from 'node:test'
import { connect } from 'amqplib'
import { Shop } from '../src/shop.js'
import { environment } from './environment.js'

const { hour, idle, passHours, url } = environment
const never = new Promise(() => {})
let shop, connection, channel
/** What the bank answers next, the orders that it was asked for, and the mails that were sent. */
let answers, charges, mails

const bank = {
  async charge({ id }) {
    charges.push(id)
    const answer = answers.shift() ?? 'paid'
    if (answer === 'down') throw new Error('the bank is down')
    return answer
  },
}

beforeEach(async () => {
  await environment.reset()
  answers = []
  charges = []
  mails = []
  shop = new Shop({ bank, hour, sendMail: (text) => mails.push(text) })
  await shop.start(url)
  connection = await connect(url, { noDelay: true })
  // The call that has caused an error of the channel fails too.
  channel = (await connection.createChannel()).on('error', () => {})
})

afterEach(async () => {
  await idle()
  await shop.stop()
  await connection.close()
})

after(() => environment.close())

function bankIsDown(times) {
  answers = Array(times).fill('down')
}

async function place(...orders) {
  for (const id of orders) await shop.placeOrder({ id })
}

/** Takes all messages out of a queue. */
async function take(queue) {
  const message = await channel.get(queue, { noAck: true })
  return message === false ? [] : [message, ...(await take(queue))]
}

const ids = async (queue) => (await take(queue)).map(({ content }) => JSON.parse(content).id)
const events = async (queue) => (await take(queue)).map(({ fields }) => fields.routingKey)

async function deaths(queue) {
  const latest = (await take(queue)).map(({ properties }) => properties.headers['x-death'][0])
  return latest.map((death) => `${death.reason} in ${death.queue}`)
}

describe('orders', () => {
  it('are persistent JSON', async () => {
    await place(1)
    const [{ properties }] = await take('audit')
    same([properties.deliveryMode, properties.contentType], [2, 'application/json'])
  })

  it('are charged once', async () => {
    await place(1)
    await passHours(1.5)
    same(charges, [1])
  })

  it('are charged in the order in which they came', async () => {
    await place(1, 2, 3, 4, 5)
    await idle()
    same(charges, [1, 2, 3, 4, 5])
  })

  it('leave their events in the audit queue', async () => {
    await place(1)
    await idle()
    same(await events('audit'), ['order.1.placed', 'order.1.paid'])
  })

  it('are not charged again when they come twice', async () => {
    await place(1)
    await idle()
    await place(1)
    await idle()
    same(charges, [1])
  })

  it('are not shipped when the card is declined', async () => {
    answers = ['declined']
    await place(1)
    await idle()
    same(await ids('shipping'), [])
  })

  it('wait while the shop is stopped', async () => {
    await shop.stop()
    channel.publish('events', 'order.1.placed', Buffer.from('{"id":1}'))
    await passHours(1)
    await shop.start(url)
    await idle()
    same(charges, [1])
  })

  it('are parked when they are not JSON', async () => {
    channel.sendToQueue('payments', Buffer.from('<order/>'))
    await idle()
    same(await deaths('payments.parked'), ['rejected in payments'])
  })

  it('go on behind one that is parked', async () => {
    channel.sendToQueue('payments', Buffer.from('<order/>'))
    await idle()
    await place(2)
    await idle()
    same(await ids('shipping'), [2])
  })

  it('have their misspelt events kept', async () => {
    await shop.announce('oder.1.placed', { id: 1 })
    same(await events('unrouted'), ['oder.1.placed'])
  })
})

describe('a payment while the bank is down', () => {
  it('is not retried at once', async () => {
    bankIsDown(1)
    await place(1)
    await passHours(0.5)
    same(charges, [1])
  })

  it('is retried after an hour', async () => {
    bankIsDown(1)
    await place(1)
    await passHours(1.5)
    same(charges, [1, 1])
  })

  it('waits two hours for its second retry', async () => {
    bankIsDown(2)
    await place(1)
    await passHours(2.5)
    same(charges.length, 2)
    await passHours(1)
    same(charges.length, 3)
  })

  it('waits four hours for its third retry', async () => {
    bankIsDown(3)
    await place(1)
    await passHours(6.5)
    same(charges.length, 3)
    await passHours(1)
    same(charges.length, 4)
  })

  it('is parked when the third retry fails', async () => {
    bankIsDown(9)
    await place(1)
    await passHours(8)
    same([charges.length, await ids('payments.parked')], [4, [1]])
  })

  it('counts its retries in a header', async () => {
    bankIsDown(2)
    await place(1)
    await passHours(2)
    const [{ properties }] = await take('payments.wait.2h')
    same(properties.headers.retries, 2)
  })

  it('is shipped when the bank is back', async () => {
    bankIsDown(2)
    await place(1)
    await passHours(4)
    same(await ids('shipping'), [1])
  })

  it('is not retried after it has succeeded', async () => {
    bankIsDown(1)
    await place(1)
    await passHours(4)
    same(charges, [1, 1])
  })

  it('is not retried after the card was declined', async () => {
    answers = ['down', 'declined']
    await place(1)
    await passHours(4)
    same(await events('audit'), ['order.1.placed', 'order.1.declined'])
  })

  it('does not hold up the next order', async () => {
    bankIsDown(1)
    await place(1, 2)
    await passHours(1.5)
    same(await ids('shipping'), [2, 1])
  })

  it('is overtaken by one with a shorter wait', async () => {
    bankIsDown(4)
    await place(1)
    await passHours(4)
    await place(2)
    await passHours(4)
    same(charges, [1, 1, 1, 2, 2, 1])
  })

  it('keeps its place among others that wait', async () => {
    bankIsDown(3)
    await place(1, 2, 3)
    await passHours(1.5)
    same(charges, [1, 2, 3, 1, 2, 3])
  })

  it('is retried after a restart of the shop', async () => {
    bankIsDown(1)
    await place(1)
    await idle()
    await shop.stop()
    await passHours(2)
    same(charges, [1])
    await shop.start(url)
    await idle()
    same(charges, [1, 1])
  })

  it('that hangs is tried again by the next start', async () => {
    answers = [never]
    await place(1)
    await idle()
    await shop.stop()
    await shop.start(url)
    await idle()
    same(await ids('shipping'), [1])
  })

  it('that hangs lets only one more begin', async () => {
    answers = [never, never, never]
    await place(1, 2, 3)
    await idle()
    same([charges, await ids('payments')], [[1, 2], [3]])
  })
})

describe('a cart that was left', () => {
  it('causes no mail in the first hours', async () => {
    await shop.leaveCart('Ada')
    await passHours(2.5)
    same(mails, [])
  })

  it('causes a reminder after three hours', async () => {
    await shop.leaveCart('Ada')
    await passHours(3.5)
    same(mails, ['reminder 1 to Ada'])
  })

  it('causes two reminders and no more', async () => {
    await shop.leaveCart('Ada')
    await passHours(10)
    same(mails, ['reminder 1 to Ada', 'reminder 2 to Ada'])
  })

  it('is forgotten when the customer orders', async () => {
    await shop.leaveCart('Ada')
    await passHours(1)
    await shop.placeOrder({ id: 1, customer: 'Ada' })
    await passHours(3)
    same(mails, [])
  })

  it('causes no second reminder if the first has worked', async () => {
    await shop.leaveCart('Ada')
    await passHours(4)
    await shop.placeOrder({ id: 1, customer: 'Ada' })
    await passHours(3)
    same(mails, ['reminder 1 to Ada'])
  })

  it('has its own times beside another', async () => {
    await shop.leaveCart('Ada')
    await passHours(2)
    await shop.leaveCart('Bob')
    await passHours(5)
    same(mails, ['reminder 1 to Ada', 'reminder 1 to Bob', 'reminder 2 to Ada'])
  })
})

describe('an offer', () => {
  it('is valid for hours', async () => {
    await shop.makeOffer({ id: 1 })
    await passHours(3.5)
    same(await ids('offers'), [1])
  })

  it('is withdrawn after four hours', async () => {
    await shop.makeOffer({ id: 1 })
    await passHours(4.5)
    same([await ids('offers'), await deaths('offers.withdrawn')], [[], ['expired in offers']])
  })

  it('can be shorter', async () => {
    await shop.makeOffer({ id: 1 }, 1)
    await shop.makeOffer({ id: 2 })
    await passHours(1.5)
    same(await ids('offers'), [2])
  })

  it('cannot be longer', async () => {
    await shop.makeOffer({ id: 1 }, 24)
    await passHours(4.5)
    same(await ids('offers.withdrawn'), [1])
  })

  it('stays in the archive once it is withdrawn', async () => {
    await shop.makeOffer({ id: 1 }, 1)
    await passHours(3)
    same(await ids('offers.withdrawn'), [1])
  })

  it('makes room for the fourth', async () => {
    for (const id of [1, 2, 3, 4]) await shop.makeOffer({ id })
    await idle()
    same([await ids('offers'), await deaths('offers.withdrawn')], [[2, 3, 4], ['maxlen in offers']])
  })
})

describe('shipping', () => {
  it('takes express orders first', async () => {
    await place(1, 2)
    await shop.placeOrder({ id: 3, express: true })
    await idle()
    same(await ids('shipping'), [3, 1, 2])
  })

  it('knows an express order after a retry of its payment', async () => {
    answers = ['paid', 'down']
    await place(1)
    await shop.placeOrder({ id: 2, express: true })
    await passHours(1.5)
    same(await ids('shipping'), [2, 1])
  })

  it('reports a parcel that has waited for six hours', async () => {
    await place(1)
    await passHours(6.5)
    same(await ids('shipping.overdue'), [1])
  })

  it('counts these hours from the payment on', async () => {
    bankIsDown(1)
    await place(1)
    await passHours(6.5)
    same(await ids('shipping'), [1])
  })

  it('gets a parcel back from a packer who leaves', async () => {
    await place(1)
    await idle()
    const packer = await connection.createChannel()
    await packer.get('shipping')
    await packer.close()
    await idle()
    const [{ fields }] = await take('shipping')
    same(fields.redelivered, true)
  })

  it('reports a parcel that a packer refuses', async () => {
    await place(1)
    await idle()
    channel.reject(await channel.get('shipping'), false)
    await idle()
    same(await deaths('shipping.overdue'), ['rejected in shipping'])
  })
})

describe('a return', () => {
  it('is refused while two others wait', async () => {
    for (const id of [1, 2]) await shop.requestReturn({ id })
    await rejects(shop.requestReturn({ id: 3 }), /nacked/)
  })

  it('is taken again when one is done', async () => {
    for (const id of [1, 2]) await shop.requestReturn({ id })
    await channel.get('returns', { noAck: true })
    await shop.requestReturn({ id: 3 })
    same(await ids('returns'), [2, 3])
  })
})

describe('tracking', () => {
  it('shows the events of one order', async () => {
    const queue = await shop.track(2)
    await place(1, 2)
    await idle()
    same(await events(queue), ['order.2.placed', 'order.2.paid'])
  })

  it('shows only what happens after it has begun', async () => {
    bankIsDown(1)
    await place(1)
    const queue = await shop.track(1)
    await passHours(1.5)
    same(await events(queue), ['order.1.paid'])
  })

  it('ends when nobody has looked for two hours', async () => {
    const queue = await shop.track(1)
    await passHours(2.5)
    await rejects(take(queue), /NOT_FOUND/)
  })

  it('goes on after each look', async () => {
    const queue = await shop.track(1)
    await passHours(1.5)
    await take(queue)
    await passHours(1.5)
    await doesNotReject(take(queue))
  })

  it('goes on while somebody watches', async () => {
    const seen = []
    await channel.consume(await shop.track(1), ({ fields }) => seen.push(fields.routingKey), {
      noAck: true,
    })
    bankIsDown(2)
    await place(1)
    await passHours(4)
    same(seen, ['order.1.placed', 'order.1.paid'])
  })
})
