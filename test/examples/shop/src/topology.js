// The exchanges and queues of the shop. A delay is a queue without consumers, whose messages expire into another.

export const retryHours = [1, 2, 4]

export async function declareTopology(channel, hour) {
  const into = (queue) => ({ deadLetterExchange: '', deadLetterRoutingKey: queue })
  const queues = {
    audit: {},
    unrouted: {},
    payments: into('payments.parked'),
    'payments.parked': {},
    'reminders.wait': { messageTtl: 3 * hour, ...into('reminders') },
    reminders: {},
    offers: { messageTtl: 4 * hour, maxLength: 3, ...into('offers.withdrawn') },
    'offers.withdrawn': {},
    shipping: { maxPriority: 2, messageTtl: 6 * hour, ...into('shipping.overdue') },
    'shipping.overdue': {},
    returns: { maxLength: 2, overflow: 'reject-publish' },
  }
  for (const hours of retryHours) {
    queues[`payments.wait.${hours}h`] = { messageTtl: hours * hour, ...into('payments') }
  }
  for (const [name, options] of Object.entries(queues)) await channel.assertQueue(name, options)
  await channel.assertExchange('unrouted', 'fanout')
  await channel.assertExchange('events', 'topic', { alternateExchange: 'unrouted' })
  await channel.bindQueue('unrouted', 'unrouted', '')
  await channel.bindQueue('audit', 'events', 'order.#')
  await channel.bindQueue('payments', 'events', 'order.*.placed')
  await channel.bindQueue('shipping', 'events', 'order.*.paid')
}
