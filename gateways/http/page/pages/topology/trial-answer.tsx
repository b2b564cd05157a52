// The broker's answer to a tried message: the sum, and each step with its reason.

import type { VNode } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { useMayUnbind } from '../../api/own-permissions.ts'
import type { Route, RouteStep } from '../../api/routes.ts'
import type { Tone } from '../../parts/badge.tsx'
import { Badge } from '../../parts/badge.tsx'
import { UnbindButton } from '../../parts/bindings.tsx'
import { visible } from '../../parts/name.tsx'
import { RoutePlace } from '../../parts/route-place.tsx'

interface Props {
  readonly vhost: string
  readonly route: Route
  readonly isStale: boolean
  /** The page scrolls to the answer when this changes. It must not while somebody types. */
  readonly occasion: string
}

/** Deeper steps are not indented further. */
const depthMax = 6

export function TrialAnswer({ isStale, occasion, route, vhost }: Props): VNode {
  const element = useRef<HTMLDivElement>(null)
  const shownFor = useRef<string | undefined>(undefined)
  useEffect(() => {
    if (isStale || shownFor.current === occasion) return
    shownFor.current = occasion
    element.current?.scrollIntoView({ block: 'nearest' })
  }, [isStale, occasion])
  const mayUnbind = useMayUnbind()
  const depths: number[] = []
  for (const { from = -1 } of route.steps) depths.push((depths[from] ?? -1) + 1)
  return (
    <div class="trial-result" ref={element} aria-busy={isStale}>
      <p class={route.outcome === 'routed' ? 'notice' : 'notice warning'} role="status">
        {visible(route.text)}
      </p>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it is scrolled by the keyboard. */}
      <ol class="route-steps" tabIndex={0} aria-label="Steps of the message">
        {route.steps.map((step, index) => (
          <li
            key={`${index} ${step.type} ${step.name}`}
            class={step.when === 'if_dead' ? 'quiet' : ''}
            style={{ marginLeft: `${Math.min(depths[index] ?? 0, depthMax) * 16}px` }}
          >
            <div>
              <span class="quiet">
                {step.type === 'queue' || step.type === 'exchange' ? step.type : ''}
              </span>{' '}
              <RoutePlace step={step} vhost={vhost} /> <StepBadge step={step} />
              <p>{visible(`${step.reason} ${step.text}`)}</p>
            </div>
            {step.bindings.filter(mayUnbind).map((binding) => (
              <UnbindButton key={binding.properties_key} binding={binding} label="Remove binding" />
            ))}
          </li>
        ))}
      </ol>
      {route.truncated && <p class="quiet">Further steps are left out.</p>}
    </div>
  )
}

const badges: Readonly<Record<string, readonly [Tone, string]>> = {
  delayed: ['plain', 'delays it'],
  no_binding: ['warning', 'ends here'],
  other_topic: ['warning', 'ends here'],
  cycle: ['warning', 'ends here'],
  missing: ['bad', 'missing'],
  internal: ['bad', 'internal'],
  too_costly: ['bad', 'refuses it'],
  full: ['bad', 'full'],
}

function StepBadge({ step }: { readonly step: RouteStep }): VNode | null {
  const { depends_on: doubt, result, when } = step
  if (result === 'taken') {
    if (when === 'if_dead') return <Badge tone="quiet">would get the dead letter</Badge>
    return when === 'always' && doubt === undefined ? (
      <Badge tone="good">gets it</Badge>
    ) : (
      <Badge tone="quiet">may get it</Badge>
    )
  }
  const badge = badges[result]
  return badge === undefined ? null : <Badge tone={badge[0]}>{badge[1]}</Badge>
}
