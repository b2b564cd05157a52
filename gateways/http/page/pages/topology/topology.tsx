// The topology of one virtual host as a picture, with the way that a message would take through it.

import type { VNode } from 'preact'
import { useEffect, useMemo, useState } from 'preact/hooks'
import { choose, route } from '../../app/router.ts'
import { chooseVhost, chosenVhost, useVhosts } from '../../app/vhosts.ts'
import { Name } from '../../parts/name.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { counted } from '../../parts/numbers.ts'
import { PageHeader, Section } from '../../parts/section.tsx'
import { MigrationNotice } from '../migration/notice.tsx'
import type { Graph } from './graph.ts'
import { graphOf } from './graph.ts'
import { TopologyPicture } from './picture.tsx'
import { takenBy } from './taken.ts'
import { useTrial } from './trial.ts'
import { TrialAnswer } from './trial-answer.tsx'
import { TrialForm } from './trial-form.tsx'
import type { Topology } from './vhost-topology.ts'
import { topologyOf, useLists } from './vhost-topology.ts'

export function TopologyPage(): VNode | null {
  const vhosts = useVhosts()
  const wanted = route.value.query.get('vhost')
  const vhost = chosenVhost.value || (vhosts.includes('/') ? '/' : vhosts[0])
  useEffect(() => {
    if (wanted === null || vhost === undefined) return
    // Links name the virtual host; from then on, one chooses it as everywhere.
    if (wanted !== vhost) chooseVhost(wanted)
    choose({ vhost: '' })
  }, [wanted, vhost])
  // The message of a link must not be tried in the virtual host that was chosen before.
  if (vhost === undefined || wanted !== null) return null
  return <VhostTopology key={vhost} vhost={vhost} />
}

function VhostTopology({ vhost }: { readonly vhost: string }): VNode {
  const lists = useLists(vhost)
  const { bindings, error, exchanges, queues } = lists
  const topology = useMemo(() => topologyOf(vhost, lists), [vhost, bindings, exchanges, queues])
  return (
    <>
      <PageHeader
        title="Topology"
        beside={
          <span class="quiet">
            of <Name text={vhost} />
          </span>
        }
      />
      <MigrationNotice vhost={vhost} />
      <ErrorNotice error={error} />
      {topology !== undefined && <TopologyView topology={topology} />}
    </>
  )
}

const noIds: ReadonlySet<string> = new Set()

function TopologyView({ topology }: { readonly topology: Topology }): VNode {
  const { query } = route.value
  const filter = query.get('filter') ?? ''
  const { error, isStale, route: answer } = useTrial(topology.vhost, query)
  const [opened, setOpened] = useState(noIds)
  const [enters, setEnters] = useState(0)
  const taken = useMemo(() => answer && takenBy(answer.steps), [answer])
  const graph = useMemo(
    () => graphOf(topology, { filter, opened, pinned: taken?.nodes ?? noIds }),
    [topology, filter, opened, taken],
  )
  return (
    <>
      <Section title="Where would a message go?">
        <TrialForm
          exchanges={[...topology.exchanges.keys()]}
          query={query}
          onEnter={() => setEnters(enters + 1)}
        />
        <ErrorNotice error={error} />
        {answer !== undefined && (
          <TrialAnswer
            vhost={topology.vhost}
            route={answer}
            isStale={isStale}
            occasion={`${enters} ${query.get('exchange')}`}
          />
        )}
      </Section>
      <Section
        title="Exchanges and queues"
        beside={leftOut(graph, filter)}
        acts={
          <input
            type="search"
            aria-label="Filter by name"
            placeholder="Filter by name"
            value={filter}
            onInput={(event) => choose({ filter: event.currentTarget.value })}
          />
        }
      >
        {graph.nodes.length === 0 ? (
          <EmptyState
            title={
              filter === '' ? 'There are no queues and bindings yet.' : 'Nothing has such a name.'
            }
          />
        ) : (
          <TopologyPicture
            graph={graph}
            vhost={topology.vhost}
            taken={taken}
            open={(group) => setOpened(new Set([...opened, group]))}
          />
        )}
        {graph.deadLetters.length > 0 && (
          <p class="quiet">Dotted arrows show where dead letters go.</p>
        )}
      </Section>
    </>
  )
}

function leftOut({ further, unused }: Graph, filter: string): string {
  if (further > 0) return `${counted(further, 'further exchange')}: filter to see them`
  return unused > 0 && filter === '' ? `without ${counted(unused, 'unused exchange')}` : ''
}
