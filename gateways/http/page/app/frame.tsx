// What is around every page: navigation, the virtual host, pause, and who is logged in.

import type { ComponentChildren, VNode } from 'preact'
import { Fragment } from 'preact'
import { request, session } from '../api/client.ts'
import { useCurrentTags } from '../api/current-tags.ts'
import { paused, setPaused, useLive } from '../api/live.ts'
import { logOutEverywhere } from '../api/single-sign-on.ts'
import type { Overview } from '../api/types.ts'
import { Menu } from '../parts/menu.tsx'
import { Name, visible } from '../parts/name.tsx'
import { Logo } from './logo.tsx'
import type { Place } from './pages.ts'
import { openPlaces, placeOf } from './pages.ts'
import { PaletteButton } from './palette.tsx'
import { link, route } from './router.ts'
import { chooseVhost, chosenVhost, useVhosts } from './vhosts.ts'

export function Frame({ children }: { readonly children: ComponentChildren }): VNode {
  return (
    <div class="frame">
      {/* biome-ignore lint/a11y/useValidAnchor: it leads to a part of the page. */}
      <a class="skip" href="#content" onClick={skipToContent}>
        Skip to the content
      </a>
      <Header />
      <Navigation />
      {/* By its key, another page begins at the top and has no state of the one before. */}
      <main key={route.value.parts.join('/')} id="content" tabIndex={-1}>
        {children}
      </main>
    </div>
  )
}

/** The address of the link would be taken for that of a page. */
function skipToContent(event: Event): void {
  event.preventDefault()
  document.getElementById('content')?.focus()
}

function Header(): VNode {
  const { data, error } = useLive<Overview>('overview?columns=cluster_name,product_version', 10)
  return (
    <header class="top">
      <a class="brand" href={link()}>
        <Logo />
        <span>{data === undefined ? 'Warren' : <Name text={data.cluster_name} />}</span>
      </a>
      <VhostChoice />
      {error !== undefined && (
        <span class="connection-state" role="alert">
          {error.message} Trying again.
        </span>
      )}
      <div class="top-end">
        <PaletteButton />
        <button
          type="button"
          class="button bare"
          aria-pressed={paused.value}
          title={paused.value ? 'Show what happens again' : 'Hold the numbers as they are'}
          onClick={() => setPaused(!paused.value)}
        >
          {paused.value ? '❚❚ Paused' : '● Live'}
        </button>
        <UserMenu />
      </div>
    </header>
  )
}

function VhostChoice(): VNode | null {
  const vhosts = useVhosts()
  // There is nothing to choose.
  if (vhosts.length < 2 && chosenVhost.value === '') return null
  // One that was deleted meanwhile stays in the list, or it could not be left.
  const names = new Set([...vhosts, chosenVhost.value].filter((name) => name !== ''))
  return (
    <select
      class="vhost"
      aria-label="Virtual host"
      onChange={(event) => chooseVhost(event.currentTarget.value)}
    >
      <option value="">All virtual hosts</option>
      {[...names].map((name) => (
        <option key={name} value={name} selected={name === chosenVhost.value}>
          {visible(name)}
        </option>
      ))}
    </select>
  )
}

function UserMenu(): VNode {
  useCurrentTags()
  const { name = '', tags = [] } = session.value?.user ?? {}
  const leave = (): void => {
    void request('DELETE', 'login').catch(() => {})
    logOutEverywhere()
  }
  return (
    <Menu label={<Name text={name} />}>
      <p class="hint">{tags.join(', ')}</p>
      <button type="button" class="button" onClick={leave}>
        Log out
      </button>
    </Menu>
  )
}

function Navigation(): VNode {
  const current = placeOf(route.value.parts)
  return (
    <nav class="places" aria-label="Pages">
      {openPlaces().map((place) => {
        const { sections = [], title } = place
        if (sections.length === 0) return <PlaceLink key={title} place={place} current={current} />
        const isHere = sections.some(({ part }) => part === current)
        return (
          <Fragment key={title}>
            <PlaceLink place={place} current={isHere ? undefined : current} />
            {isHere && (
              <div class="sections">
                {sections.map((section) => (
                  <PlaceLink key={section.part} place={section} current={current} />
                ))}
              </div>
            )}
          </Fragment>
        )
      })}
      <a href="docs/" target="_blank" rel="noopener">
        Docs
      </a>
    </nav>
  )
}

interface PlaceLinkProps {
  readonly place: Place
  /** The first part of the address that one is at. */
  readonly current: string | undefined
}

function PlaceLink({ current, place: { part, title } }: PlaceLinkProps): VNode {
  return (
    <a
      href={link(...(part === '' ? [] : [part]))}
      aria-current={part === current ? 'page' : undefined}
      ref={part === current ? showInRow : null}
    >
      {title}
    </a>
  )
}

/** On phones, the sections of a place are a row that is longer than the screen. */
function showInRow(element: HTMLElement | null): void {
  // To scroll at once would force a layout in the middle of rendering.
  requestAnimationFrame(() => element?.scrollIntoView({ block: 'nearest', inline: 'center' }))
}
