// One policy or operator policy, and what it applies to.

import type { VNode } from 'preact'
import { pathOf } from '../../api/client.ts'
import { useLive } from '../../api/live.ts'
import type { PageProps } from '../../app/page-props.ts'
import { link, route } from '../../app/router.ts'
import { ArgumentList } from '../../parts/arguments.tsx'
import { Name } from '../../parts/name.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { Facts, PageHeader, Section } from '../../parts/section.tsx'
import { mayChange, PolicyActs } from './acts.tsx'
import { PolicyMatches } from './matches.tsx'
import { applyTo } from './settings.ts'
import type { Policy, PolicyKind } from './types.ts'

export function policyLink(kind: PolicyKind, { name, vhost }: Policy): string {
  return `${link('policies', vhost, name)}${kind === 'policies' ? '' : '?operator=yes'}`
}

export function PolicyPage({ names }: PageProps): VNode | null {
  const { name = '', vhost = '' } = names
  const kind = route.value.query.has('operator') ? 'operator-policies' : 'policies'
  const { data, error } = useLive<readonly Policy[]>(`${kind}/${pathOf(vhost)}`)
  const policy = data?.find((each) => each.name === name)
  if (data !== undefined && policy === undefined) {
    return (
      <EmptyState title={`There is no policy ${name} in the virtual host ${vhost}.`}>
        <a href={link('policies')}>All policies</a>
      </EmptyState>
    )
  }
  if (policy === undefined) return <ErrorNotice error={error} />
  const { 'apply-to': applied, definition, pattern, priority } = policy
  return (
    <>
      <PageHeader
        title={<Name text={name} />}
        beside={
          <span class="quiet">
            {kind === 'policies' ? 'policy' : 'operator policy'} in <Name text={vhost} />
          </span>
        }
      >
        {mayChange(kind) && <PolicyActs kind={kind} policy={policy} />}
      </PageHeader>
      <Section title="Applies to">
        <PolicyMatches kind={kind} policy={policy} />
      </Section>
      <Section title="Settings">
        <div class="columns">
          <Facts
            facts={[
              ['Pattern', <Name key="pattern" text={pattern} />],
              ['Apply to', applyTo[applied]?.text ?? applied],
              ['Priority', priority],
            ]}
          />
          <ArgumentList values={definition} />
        </div>
      </Section>
    </>
  )
}
