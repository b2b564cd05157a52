// The shop's use of the broker. `bank.charge(order)` answers 'paid' or 'declined', or throws if the bank is down.

import { promisify } from 'node:util'
import { connect } from 'amqplib'
import { declareTopology, retryHours } from './topology.js'

const remindersMax = 2

export class Shop {
  #paid = new Set()
  #customers = new Set()

  constructor({ bank, sendMail, hour = 3_600_000 }) {
    this.bank = bank
    this.sendMail = sendMail
    this.hour = hour
  }

  async start(url) {
    this.connection = await connect(url, { noDelay: true })
    this.channel = await this.connection.createConfirmChannel()
    await declareTopology(this.channel, this.hour)
    await this.channel.prefetch(2)
    await this.#work('payments', (order, headers) => this.#pay(order, headers.retries ?? 0))
    await this.#work('reminders', (cart) => this.#remind(cart))
  }

  async stop() {
    await this.channel.close()
    await this.connection.close()
  }

  placeOrder(order) {
    this.#customers.add(order.customer)
    return this.announce(`order.${order.id}.placed`, order)
  }

  announce(event, order) {
    return this.#publish('events', event, order, { priority: order.express ? 2 : 1 })
  }

  leaveCart(customer) {
    return this.#publish('', 'reminders.wait', { customer, count: 1 })
  }

  makeOffer(offer, hours) {
    return this.#publish('', 'offers', offer, { expiration: hours && hours * this.hour })
  }

  /** Fails if the returns desk has too much to do. */
  requestReturn(order) {
    return this.#publish('', 'returns', order)
  }

  /** Returns a queue with the events of one order. It goes when nobody has looked for two hours. */
  async track(id) {
    const { queue } = await this.channel.assertQueue(`tracking.${id}`, { expires: 2 * this.hour })
    await this.channel.bindQueue(queue, 'events', `order.${id}.*`)
    return queue
  }

  async #pay(order, retries) {
    if (this.#paid.has(order.id)) return
    const outcome = await this.bank.charge(order).catch(() => 'down')
    if (outcome === 'paid') this.#paid.add(order.id)
    if (outcome !== 'down') return this.announce(`order.${order.id}.${outcome}`, order)
    const hours = retryHours[retries]
    if (hours === undefined) throw new Error('the bank stays down')
    await this.#publish('', `payments.wait.${hours}h`, order, { headers: { retries: retries + 1 } })
  }

  async #remind({ customer, count }) {
    if (this.#customers.has(customer)) return
    this.sendMail(`reminder ${count} to ${customer}`)
    if (count < remindersMax)
      await this.#publish('', 'reminders.wait', { customer, count: count + 1 })
  }

  /** A message that cannot be handled goes to the dead-letter queue. */
  #work(queue, handle) {
    const { channel } = this
    return channel.consume(queue, async (message) => {
      try {
        await handle(JSON.parse(message.content), message.properties.headers ?? {})
        channel.ack(message)
      } catch {
        channel.reject(message, false)
      }
    })
  }

  /** Waits for the confirm. */
  #publish(exchange, key, value, options = {}) {
    const publish = promisify(this.channel.publish).bind(this.channel)
    const properties = { persistent: true, contentType: 'application/json', ...options }
    return publish(exchange, key, Buffer.from(JSON.stringify(value)), properties)
  }
}
