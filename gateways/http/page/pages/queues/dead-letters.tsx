// The way of a queue's dead letters, drawn from queue to exchange to queue, to where it ends.

import type { ComponentChildren, VNode } from 'preact'
import { pathOf } from '../../api/client.ts'
import { useLive } from '../../api/live.ts'
import type { Binding, Queue } from '../../api/types.ts'
import { link } from '../../app/router.ts'
import { Arrow } from '../../parts/arrow.tsx'
import { Name, visible } from '../../parts/name.tsx'
import { counted, exactDuration } from '../../parts/numbers.ts'
import { Section } from '../../parts/section.tsx'
import type { ExchangeFacts } from '../topology/matching.ts'
import { matchOf } from '../topology/matching.ts'

type DyingQueue = Pick<Queue, 'name' | 'vhost' | 'type' | 'messages' | 'effective_settings'>

interface HopProps {
  readonly queue: DyingQueue
  /** Queues that the way has come through, and this one. */
  readonly passed: readonly string[]
}

const fields = 'columns=name,vhost,type,messages,effective_settings'
/** More ways than these are only counted. */
const shownWays = 6

export function QueueDeadLetters({ queue }: { readonly queue: Queue }): VNode | null {
  if (settingOf(queue, 'dead-letter-exchange') === undefined) return null
  return (
    <Section title="The way of dead letters">
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it is scrolled by the keyboard. */}
      <section class="way" tabIndex={0} aria-label="The way of dead letters">
        <span class="stop">
          <Name text={queue.name} />
        </span>
        <Hop queue={queue} passed={[queue.name]} />
      </section>
    </Section>
  )
}

function settingOf({ effective_settings: settings }: DyingQueue, key: string): unknown {
  return settings?.[key]?.value
}

/** From a queue to its dead-letter exchange, and on from there. */
function Hop({ passed, queue }: HopProps): VNode | null {
  const exchange = settingOf(queue, 'dead-letter-exchange') as string | undefined
  const routingKey = settingOf(queue, 'dead-letter-routing-key') as string | undefined
  if (exchange === undefined) return null
  const why = reasonsOf(queue).join(', ')
  if (exchange === '') {
    return (
      <>
        <Arrow>{why}</Arrow>
        {routingKey === undefined ? (
          <End>the queue that the routing key of the message names</End>
        ) : (
          <NextQueue vhost={queue.vhost} name={routingKey} passed={passed} />
        )}
      </>
    )
  }
  return (
    <>
      <Arrow>{why}</Arrow>
      <ThroughExchange queue={queue} passed={passed} exchange={exchange} routingKey={routingKey} />
    </>
  )
}

interface ExchangeProps extends HopProps {
  readonly exchange: string
  /** Undefined: messages keep theirs. */
  readonly routingKey: string | undefined
}

function ThroughExchange({ exchange, passed, queue, routingKey }: ExchangeProps): VNode | null {
  const path = `exchanges/${pathOf(queue.vhost, exchange)}`
  const { data: facts, error } = useLive<ExchangeFacts>(`${path}?columns=type,arguments`, 30)
  const { data: bindings } = useLive<readonly Binding[]>(`${path}/bindings/source`, 30)
  if (error?.status === 404) {
    return (
      <End isBad>
        There is no exchange <Name text={exchange} />, so dead letters are lost
      </End>
    )
  }
  if (facts === undefined || bindings === undefined) return null
  const taken = bindings.filter(
    (binding) =>
      routingKey === undefined || matchOf(facts, binding, { routingKey, headers: {} }) !== 'no',
  )
  const isKeyed = routingKey === undefined && facts.type !== 'fanout'
  return (
    <>
      <span class="stop exchange">
        <Name text={exchange} />
      </span>
      {taken.length === 0 && (
        <End isBad>
          No queue is bound {routingKey !== undefined && <>for the key {visible(routingKey)}</>}, so
          dead letters are lost
        </End>
      )}
      <span class="ways">
        {taken.slice(0, shownWays).map((binding) => (
          <span class="branch" key={`${binding.destination} ${binding.properties_key}`}>
            <Arrow>
              {visible(isKeyed ? `if the key matches ${binding.routing_key}` : (routingKey ?? ''))}
            </Arrow>
            {binding.destination_type === 'exchange' ? (
              <span class="stop exchange">
                <Name text={binding.destination} />
              </span>
            ) : (
              <NextQueue vhost={queue.vhost} name={binding.destination} passed={passed} />
            )}
          </span>
        ))}
        {taken.length > shownWays && <End>{taken.length - shownWays} more</End>}
      </span>
    </>
  )
}

interface NextProps {
  readonly vhost: string
  readonly name: string
  readonly passed: readonly string[]
}

function NextQueue({ name, passed, vhost }: NextProps): VNode {
  const isCircle = passed.includes(name)
  const path = isCircle ? undefined : `queues/${pathOf(vhost, name)}?${fields}`
  const { data: queue, error } = useLive<DyingQueue>(path, 10)
  if (isCircle) {
    return (
      <End>
        back to <Name text={name} />
      </End>
    )
  }
  if (error?.status === 404) {
    return (
      <End isBad>
        There is no queue <Name text={name} />, so dead letters are lost
      </End>
    )
  }
  return (
    <>
      <a class="stop" href={link('queues', vhost, name)}>
        <Name text={name} />
        {queue !== undefined && <small>{counted(queue.messages ?? 0, 'message')}</small>}
      </a>
      {queue !== undefined && <Hop queue={queue} passed={[...passed, name]} />}
    </>
  )
}

/** Why messages of a queue die. */
function reasonsOf(queue: DyingQueue): readonly string[] {
  const ttl = settingOf(queue, 'message-ttl')
  const length = settingOf(queue, 'max-length') ?? settingOf(queue, 'max-length-bytes')
  const limit = settingOf(queue, 'delivery-limit')
  const overflow = settingOf(queue, 'overflow')
  return [
    'rejected',
    ...(typeof ttl === 'number' ? [`after ${exactDuration(ttl)}`] : []),
    ...(length === undefined || overflow === 'reject-publish' ? [] : ['when the queue is full']),
    ...(typeof limit === 'number' && limit >= 0 ? [`failed more than ${limit} times`] : []),
  ]
}

interface EndProps {
  readonly isBad?: boolean
  readonly children: ComponentChildren
}

function End({ children, isBad = false }: EndProps): VNode {
  return <span class={`way-end ${isBad ? 'bad' : ''}`}>{children}</span>
}
