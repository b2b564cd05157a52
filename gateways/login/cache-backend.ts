// The backend `cache`: keeps the answers of another backend.

import type { Config } from '../../shared/config/schema.ts'
import { AnswerCache } from './answer-cache.ts'
import type { Account, Backend, Denial } from './backend.ts'

export function cacheBackend(backend: Backend, config: Config, now: () => number): Backend {
  const ttlMs = config['auth_cache.cache_ttl']
  const keepsRefusals = config['auth_cache.cache_refusals']
  const logins = new AnswerCache<Account | Denial>(
    now,
    ttlMs,
    ({ refused }) => keepsRefusals || refused === undefined,
  )
  const permissions = new AnswerCache<boolean>(now, ttlMs, (allowed) => keepsRefusals || allowed)
  return {
    login: (request) =>
      logins.get(request, () => backend.login(request), { ...request, password: undefined }),
    allows: (account, request) =>
      permissions.get(
        [account, request],
        async () => (await backend.allows?.(account, request)) === true,
      ),
  }
}
