// The sentences that explain a dry run: for each step why the message comes there and what becomes of it, and their sum.

import type {
  MatchedBinding,
  RouteStep,
  TriedDeath,
  TriedRoute,
} from '../../../shared/bus/route-commands.ts'
import { topicFilterArgument } from '../../../shared/message/native-part.ts'
import { fieldOf, textOf } from '../../../shared/message/value.ts'
import { tableToJson } from '../arguments.ts'
import { count, digits } from '../problems/words.ts'

/** Why the message comes to `step` from the step `before` it. */
export function reasonOf(step: RouteStep, before: RouteStep | undefined): string {
  if (before === undefined)
    return step.kind === 'queue' ? 'It waits here.' : 'It is published here.'
  if (step.death !== undefined) return deathText(step, step.death, before)
  if (step.by === 'name') return 'A routing key is its name.'
  if (step.by === 'alternate') {
    return before.doubt === 'key' || before.doubt === 'content'
      ? `If no binding of '${before.name}' matches, this alternate exchange takes over.`
      : `No binding of '${before.name}' matches, so this alternate exchange takes over.`
  }
  const bindings =
    step.bindings.map(bindingText).join(' and ') ||
    (step.kind === 'subscribers' ? 'a subscription' : 'a binding')
  if (before.doubt === 'chance') return `If chance chooses ${bindings}.`
  return before.doubt === 'key' || before.doubt === 'content'
    ? `If it matches ${bindings}.`
    : `It matches ${bindings}.`
}

function bindingText({ arguments: args, furtherKey, routingKey }: MatchedBinding): string {
  const filter = textOf(fieldOf(args, topicFilterArgument))
  const by = furtherKey === undefined ? '' : ` by the key '${furtherKey}' from CC or BCC`
  if (filter !== undefined) return `the topic filter '${filter}'${by}`
  const key = routingKey === '' ? [] : [`'${routingKey}'`]
  const parts = args.length === 0 ? key : [...key, JSON.stringify(tableToJson(args))]
  return `the binding ${parts.join(' ') || 'without a key'}${by}`
}

function deathText(
  { when }: RouteStep,
  { reason, routingKey }: TriedDeath,
  queue: RouteStep,
): string {
  const causes = {
    rejected: `If it is rejected in '${queue.name}',`,
    expired: `If it expires in '${queue.name}',`,
    maxlen: when === 'always' ? `Since '${queue.name}' is full,` : `While '${queue.name}' is full,`,
  }
  const key = routingKey === undefined ? '' : `, with the routing key '${routingKey}'`
  return `${causes[reason]} it goes to this dead-letter exchange${key}.`
}

/** What becomes of the message at a step. */
export function resultOf(step: RouteStep): string {
  const { death, delayMs, doubt } = step
  return [
    doubt === 'duplicate' && 'It is dropped here if its id was seen before.',
    delayMs !== undefined && `It waits here for ${digits(delayMs)} ms.`,
    resultText(step),
    death?.loss === 'dropped' && 'No queue takes the dead letter, so it is lost.',
    death?.loss === 'kept' &&
      'No queue takes the dead letter, so it stays in its own until one does.',
  ]
    .filter(Boolean)
    .join(' ')
}

function resultText({ by, doubt, kind, name, result, when }: RouteStep): string {
  switch (result) {
    case 'passed':
    case 'delayed':
      if (doubt === 'chance') return 'The exchange chooses one way by chance.'
      return name === '' && doubt === 'key'
        ? 'It goes to the queue that its routing key names.'
        : ''
    case 'taken':
      if (by === 'start') return ''
      if (kind === 'subscribers') return 'They get it.'
      return kind === 'requester' ? 'It gets the reply if it still waits.' : 'The queue takes it.'
    case 'again':
      return 'It has come here by another way already, and comes only once.'
    case 'no_binding':
      return name === ''
        ? 'No queue has a routing key as its name.'
        : 'No binding leads it on from here.'
    case 'missing':
      return `There is no exchange '${name}'.`
    case 'internal':
      return 'The exchange is internal, so it refuses all publishers.'
    case 'too_costly':
      return 'Its route takes too long to find, so it is refused.'
    case 'full':
      return 'The queue is full, and refuses it.'
    case 'other_topic':
      return 'They do not get it, since only its routing key becomes a topic.'
    case 'cycle':
      return when === 'if_dead'
        ? 'It has died here before, so it comes back only if a consumer has rejected it since.'
        : 'It has died here before, so it is dropped.'
  }
}

export function summaryOf(route: TriedRoute, seesSubscribers: boolean): string {
  const { fullQueues, hasSubscribers, outcome, possibleQueues, queues, steps } = route
  if (outcome === 'refused')
    return `The publish would be refused. ${resultOf(steps[0] as RouteStep)}`
  if (outcome === 'unroutable') {
    return seesSubscribers
      ? 'No queue would get this message: it would be dropped.'
      : 'No queue would get this message. MQTT subscribers of QoS 0 are shown only to those who may publish it.'
  }
  const getters = [
    ...(queues.length > 0 ? [count(queues.length, 'queue')] : []),
    ...(hasSubscribers ? ['MQTT subscribers of QoS 0'] : []),
  ]
  const full =
    fullQueues.length === 1
      ? `The queue '${fullQueues[0]}' is`
      : `${count(fullQueues.length, 'queue')} are`
  return (
    [
      fullQueues.length > 0 && `${full} full, and would refuse it.`,
      outcome === 'nacked' && 'The publisher would get a nack.',
      getters.length > 0 && `${getters.join(' and ')} would get it.`,
      possibleQueues.length > 0 &&
        `${count(possibleQueues.length, getters.length > 0 ? 'further queue' : 'queue')} might get it.`,
      steps.some(({ kind }) => kind === 'requester') && 'It is a direct reply to a client.',
    ]
      .filter(Boolean)
      .join(' ') || 'Nobody would get this message.'
  )
}
