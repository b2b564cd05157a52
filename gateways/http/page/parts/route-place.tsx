// The place that a step of a route comes to, as a link if it has a page.

import type { VNode } from 'preact'
import type { RouteStep } from '../api/routes.ts'
import { link } from '../app/router.ts'
import { Name } from './name.tsx'

export function RoutePlace({
  step,
  vhost,
}: {
  readonly step: RouteStep
  readonly vhost: string
}): VNode {
  const { name, result, type } = step
  if (type === 'subscribers') return <span>MQTT subscribers of QoS 0</span>
  if (type === 'requester') return <span>A client that waits for a reply</span>
  if (result === 'missing') return <Name text={name} />
  return (
    <a href={link(`${type}s`, vhost, name || 'amq.default')}>
      {name === '' ? '(default exchange)' : <Name text={name} />}
    </a>
  )
}
