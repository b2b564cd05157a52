// The way of a queue's dead letters as the broker finds it, drawn from queue to exchange to queue, to where it ends.

import type { ComponentChildren, VNode } from 'preact'
import { pathOf } from '../../api/client.ts'
import { useLive } from '../../api/live.ts'
import type { RouteStep, RouteSteps } from '../../api/routes.ts'
import type { Queue } from '../../api/types.ts'
import { Arrow } from '../../parts/arrow.tsx'
import { Name, visible } from '../../parts/name.tsx'
import { ErrorNotice } from '../../parts/notice.tsx'
import { counted, exactDuration } from '../../parts/numbers.ts'
import { RoutePlace } from '../../parts/route-place.tsx'
import { Section } from '../../parts/section.tsx'

type DyingQueue = Pick<Queue, 'messages' | 'effective_settings'>

interface StepProps {
  readonly vhost: string
  readonly steps: readonly RouteStep[]
  readonly index: number
}

/** More ways than these are only counted. */
const shownWays = 6
/** The length and the settings of so many queues are asked for. */
const askedMax = 20

export function QueueDeadLetters({ queue }: { readonly queue: Queue }): VNode | null {
  const { name, vhost } = queue
  const hasRoute = settingOf(queue, 'dead-letter-exchange') !== undefined
  const path = `queues/${pathOf(vhost, name)}/dead-letter-route`
  const { data, error } = useLive<RouteSteps>(hasRoute ? path : undefined, 10)
  if (!hasRoute) return null
  return (
    <Section title="The way of dead letters">
      <ErrorNotice error={error} />
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it is scrolled by the keyboard. */}
      <section class="way" tabIndex={0} aria-label="The way of dead letters">
        <span class="stop">
          <Name text={name} />
        </span>
        {data !== undefined && <Onward vhost={vhost} steps={data.steps} index={0} queue={queue} />}
      </section>
    </Section>
  )
}

function settingOf(queue: DyingQueue | undefined, key: string): unknown {
  return queue?.effective_settings?.[key]?.value
}

/** All that follows a step. `queue` is the one that it has come to, if that is known. */
function Onward({
  index,
  queue,
  steps,
  vhost,
}: StepProps & { readonly queue: DyingQueue | undefined }): VNode {
  const next = [...steps.entries()].filter(([, { from }]) => from === index)
  const isOpen = steps[index]?.depends_on !== undefined
  return (
    <span class="ways">
      {next.slice(0, shownWays).map(([at, step]) => (
        <span class="branch" key={`${step.by} ${step.type} ${step.name}`}>
          <Arrow>
            {visible(
              step.by === 'dead_letter' ? reasonsOf(queue).join(', ') : conditionOf(step, isOpen),
            )}
          </Arrow>
          <Stop vhost={vhost} steps={steps} index={at} />
        </span>
      ))}
      {next.length > shownWays && <End>{next.length - shownWays} more</End>}
    </span>
  )
}

function Stop({ index, steps, vhost }: StepProps): VNode {
  const step = steps[index] as RouteStep
  const { dead_letter: death, name, result, text, type } = step
  const path = `queues/${pathOf(vhost, name)}?columns=messages,effective_settings`
  const { data: queue } = useLive<DyingQueue>(
    type === 'queue' && index <= askedMax ? path : undefined,
    10,
  )
  const isLast = steps[index + 1]?.from !== index
  const isLost = death?.loss !== undefined
  return (
    <>
      <span class={type === 'exchange' ? 'stop exchange' : 'stop'}>
        <RoutePlace step={step} vhost={vhost} />
        {queue !== undefined && <small>{counted(queue.messages ?? 0, 'message')}</small>}
        {death?.routing_key !== undefined && <small>key {visible(death.routing_key)}</small>}
      </span>
      {(isLost || result === 'full' || (isLast && result !== 'taken')) && (
        <End isBad={isLost || result === 'full'}>{visible(text)}</End>
      )}
      {!isLast && <Onward vhost={vhost} steps={steps} index={index} queue={queue} />}
    </>
  )
}

/** `isOpen`: whether a dead letter takes this step depends on what it is like. */
function conditionOf({ bindings, by }: RouteStep, isOpen: boolean): string {
  if (by === 'alternate') return 'otherwise'
  const keys = bindings.map((binding) => binding.routing_key).filter((key) => key !== '')
  return isOpen ? `if it matches ${keys.join(', ')}` : keys.join(', ')
}

/** Why messages of a queue die. */
function reasonsOf(queue: DyingQueue | undefined): readonly string[] {
  if (queue === undefined) return []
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
