// Verbs about certificates and throttled logins.

import type { Row } from '../output/result.ts'
import type { Verb } from '../verb.ts'

export const securityVerbs: readonly Verb[] = [
  {
    name: 'reload_tls',
    about: 'read the certificate files again; fail if they are unusable',
    banner: ({ node }) => `Reloading TLS certificates on node ${node} ...`,
    run: async ({ api }) => void (await api.post('/tls/reload')),
  },
  {
    name: 'list_throttled_logins',
    about: 'list the addresses and users that have had too many wrong passwords lately',
    run: async ({ api }) => {
      const items = (await api.item('/auth/throttled'))['items'] as readonly Row[]
      return {
        columns: ['address', 'user', 'failures', 'refused', 'retry_after'],
        rows: items.map((item) => ({ address: '*', user: '*', ...item })),
      }
    },
  },
  {
    name: 'clear_throttled_logins',
    about: 'let all addresses and users that are throttled try again',
    banner: ({ node }) => `Clearing throttled logins on node ${node} ...`,
    run: async ({ api }) => void (await api.delete('/auth/throttled')),
  },
]
