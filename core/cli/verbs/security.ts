// Verbs about certificates and throttled logins.

import type { Verb } from '../verb.ts'

export const securityVerbs: readonly Verb[] = [
  {
    name: 'reload_tls',
    about: 'read the certificate files again; fail if they are unusable',
    banner: ({ node }) => `Reloading TLS certificates on node ${node} ...`,
    run: async ({ api }) => void (await api.post('/tls/reload')),
  },
]
