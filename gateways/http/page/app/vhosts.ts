// The virtual host that lists are about. Objects name theirs in their addresses.

import { effect, signal } from '@preact/signals'
import { pathOf, session } from '../api/client.ts'
import { useLive } from '../api/live.ts'
import { useOwnPermissions } from '../api/own-permissions.ts'
import type { Vhost } from '../api/types.ts'

const key = 'warren.vhost'

/** Empty: all that the user may see. */
export const chosenVhost = signal(sessionStorage.getItem(key) ?? '')

export function chooseVhost(name: string): void {
  sessionStorage.setItem(key, name)
  chosenVhost.value = name
}

// The next user may not see that virtual host.
effect(() => {
  if (session.value === undefined) chooseVhost('')
})

/** The path of a list, in the chosen virtual host: `queues/%2F`. */
export function listPath(noun: string): string {
  return chosenVhost.value === '' ? noun : `${noun}/${pathOf(chosenVhost.value)}`
}

/** The same for lists that the API has below virtual hosts: `vhosts/%2F/connections`. */
export function clientListPath(noun: 'connections' | 'channels'): string {
  return chosenVhost.value === '' ? noun : `vhosts/${pathOf(chosenVhost.value)}/${noun}`
}

/** In which virtual hosts of the lists the user may declare something, as far as permissions tell. */
export function useDeclarableVhosts(): readonly string[] {
  return useOwnPermissions()
    .filter(({ vhost }) => chosenVhost.value === '' || chosenVhost.value === vhost)
    .filter(({ configure }) => configure !== '' && configure !== '^$')
    .map(({ vhost }) => vhost)
}

/** The names of all virtual hosts that the user may see. */
export function useVhosts(): readonly string[] {
  const { data } = useLive<readonly Vhost[]>('vhosts?columns=name', 30)
  return data?.map(({ name }) => name) ?? []
}
