// Checks who can log in without knowing a secret.

import { basicAuthDisabled } from '../../../shared/basic-auth.ts'
import { backendBehind, readBackendChain } from '../../../shared/config/auth-backends.ts'
import { loadsDefinitions } from '../../../shared/config/definitions-settings.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { countListeners, listenerHost } from '../../../shared/config/services.ts'
import { formatHost } from '../../../shared/listening-address.ts'
import type { Finding } from './finding.ts'
import { advice, unsafe } from './finding.ts'
import { exposedListeners } from './listeners.ts'

const probeTimeoutMs = 3000

/** The user `guest` of the first start is still there after `default_user` was changed. */
export async function usersWithGuestPassword(config: Config): Promise<string[]> {
  const users = [...new Set([config.default_user, 'guest'])]
  const found = await Promise.all(users.map((user) => hasGuestPassword(config, user)))
  return users.filter((_, index) => found[index])
}

/**
 * Whether a user has the password `guest`. A running broker is asked, since the password may
 * have been changed after the first start. Otherwise the configuration tells.
 */
async function hasGuestPassword(config: Config, user: string): Promise<boolean> {
  const isConfigured =
    user === config.default_user && config.default_pass === 'guest' && !loadsDefinitions(config)
  const [address] = config['management.tcp']
  if (address === undefined) return isConfigured
  const host = listenerHost(config, 'management.tcp', address) || '127.0.0.1'
  const origin = `http://${formatHost(host)}:${address.port}`
  try {
    const response = await fetch(`${origin}${config['management.path_prefix']}/api/whoami`, {
      headers: {
        authorization: `Basic ${Buffer.from(`${user}:guest`).toString('base64')}`,
      },
      signal: AbortSignal.timeout(probeTimeoutMs),
    })
    const { error, reason } = (await response.json()) as Readonly<Record<string, unknown>>
    if (reason === basicAuthDisabled) return isConfigured
    // A right password may be refused too, for a missing tag, but with another error.
    return response.status === 401 ? error !== 'not_authorized' : response.ok || isConfigured
  } catch {
    return isConfigured
  }
}

export function* checkLogins(config: Config, guessable: readonly string[]): Generator<Finding> {
  const isExposed = exposedListeners(config).some(({ isForMetrics }) => !isForMetrics)
  const chain = readBackendChain(config.auth_backends)
  const remotePairs = chain.filter((pair) => !pair.isLoopbackOnly)
  const areOwnUsersLocal =
    remotePairs.length < chain.length &&
    remotePairs.every(({ authn }) => backendBehind(config, authn, 'authn') !== 'internal')
  const isRemote = (user: string): boolean =>
    isExposed && remotePairs.length > 0 && !config.loopback_users.includes(user)
  for (const user of guessable) {
    const text = `The user ${user} has the password guest`
    const remedy =
      user === config.default_user
        ? `Set default_pass before the first start, or run: warren change_password ${user}`
        : `Run: warren delete_user ${user}`
    const isLeftOver = user === 'guest' && config.default_pass !== 'guest'
    yield isRemote(user) && !areOwnUsersLocal && !isLeftOver
      ? unsafe('guest_from_outside', `${text}, and may log in from other machines.`, remedy)
      : advice(
          'guest_password',
          `${text}, so every program and proxy on this machine can log in.`,
          remedy,
        )
  }
  if (isExposed && !config['login_throttle.enabled']) {
    yield advice(
      'no_throttle',
      'Passwords can be guessed at full speed.',
      'Remove login_throttle.enabled = false.',
    )
  }
  const hasMqtt = countListeners(config, 'mqtt') > 0 && config['mqtt.allow_anonymous']
  const ways = [
    [
      'anonymous_login_user',
      config.anonymous_login_pass,
      hasMqtt || config.auth_mechanisms.includes('ANONYMOUS'),
    ],
    ['stomp.default_user', config['stomp.default_pass'], countListeners(config, 'stomp') > 0],
  ] as const
  for (const [key, password, isOffered] of ways) {
    const user = config[key]
    // The defaults work only while guest has its first password, which is reported above.
    const isDefault = user === 'guest' && password === 'guest'
    const isOff = user === '' || user === 'none' || password === 'none'
    if (!isOffered || isDefault || isOff || !isRemote(user)) continue
    yield unsafe(
      'anonymous_from_outside',
      `Clients of other machines are logged in as ${user} without a password.`,
      `Remove ${key}, or set loopback_users.${user} = true.`,
    )
  }
}
