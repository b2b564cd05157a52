// Logs in by the identity provider (authorization code flow with PKCE), and renews the token in time.

import { effect } from '@preact/signals'
import type { ProviderSession, User } from './client.ts'
import { logOut, request, session, setSession } from './client.ts'

/** What is kept while the browser is at the provider. */
interface Departure {
  readonly url: string
  readonly state: string
  readonly code_verifier: string
  readonly logout_url?: string
  readonly resourceServer: string
  /** The page that the user wanted to see. */
  readonly hash: string
}

interface Tokens {
  readonly access_token: string
  readonly refresh_token?: string
  readonly id_token?: string
  readonly expires_in?: number
}

const storageKey = 'warren.departure'
const home = new URL('.', document.baseURI).href
/** RabbitMQ's address, so that a client that is registered for it needs no change. */
const redirectUri = `${home}js/oidc-oauth/login-callback.html`
const retryMs = 10_000
const timerMsMax = 2 ** 31 - 1

export async function goToProvider(resourceServer: string): Promise<void> {
  const form = new URLSearchParams({ redirect_uri: redirectUri, resource_server: resourceServer })
  const departure = await request<Departure>('POST', 'auth/oauth/authorize', form)
  sessionStorage.setItem(
    storageKey,
    JSON.stringify({ ...departure, resourceServer, hash: location.hash }),
  )
  location.assign(departure.url)
}

/** Completes the login if the provider has sent the browser back. */
export async function returnFromProvider(): Promise<void> {
  const answer = new URLSearchParams(location.search)
  const departure: Departure | null = JSON.parse(sessionStorage.getItem(storageKey) ?? 'null')
  if (!answer.has('state')) return
  history.replaceState(null, '', home)
  // With another state, somebody else has begun this login and sent a link to its end.
  if (departure === null || answer.get('state') !== departure.state) return
  sessionStorage.removeItem(storageKey)
  location.hash = departure.hash
  try {
    const code = answer.get('code')
    if (code === null) throw new Error(answer.get('error_description') ?? answer.get('error') ?? '')
    const { code_verifier, logout_url, resourceServer } = departure
    const grant = {
      grant_type: 'authorization_code',
      code,
      code_verifier,
      redirect_uri: redirectUri,
      iss: answer.get('iss') ?? '',
    }
    await redeem(grant, { logoutUrl: logout_url, resourceServer })
  } catch (error) {
    logOut(`The single sign-on has failed. ${(error as Error).message}`)
  }
}

/** Renews each token before it expires. Returns what ends that. */
export function watchToken(): () => void {
  return effect(() => {
    const current = session.value
    const { provider = {} } = current ?? {}
    const { refreshToken, renewAt } = provider
    if (refreshToken === undefined || renewAt === undefined) return undefined
    // If that keeps failing, the session ends with its token.
    const renew = (): void => {
      redeem({ grant_type: 'refresh_token', refresh_token: refreshToken }, provider).catch(() => {
        if (session.peek() === current) timer = setTimeout(renew, retryMs)
      })
    }
    let timer = setTimeout(renew, Math.min(renewAt - Date.now(), timerMsMax))
    return () => clearTimeout(timer)
  })
}

/** Logs out, at the provider too: else it would let the next person at this browser in. */
export function logOutEverywhere(): void {
  const { idToken, logoutUrl } = session.value?.provider ?? {}
  const portalLogoutUrl = session.value?.user.logout_url
  logOut()
  if (portalLogoutUrl !== undefined) location.assign(portalLogoutUrl)
  if (logoutUrl === undefined) return
  const url = new URL(logoutUrl)
  url.searchParams.set('post_logout_redirect_uri', home)
  if (idToken !== undefined) url.searchParams.set('id_token_hint', idToken)
  location.assign(url)
}

async function redeem(grant: Record<string, string>, before: ProviderSession): Promise<void> {
  const current = session.peek()
  const form = new URLSearchParams({ ...grant, resource_server: before.resourceServer ?? '' })
  const tokens = await request<Tokens>('POST', 'auth/oauth/token', form)
  const authorization = `Bearer ${tokens.access_token}`
  const user = await request<User>('GET', 'whoami', undefined, undefined, { authorization })
  // The user may have logged out meanwhile.
  if (session.peek() !== current) return
  const provider = {
    ...before,
    idToken: tokens.id_token ?? before.idToken,
    refreshToken: tokens.refresh_token ?? before.refreshToken,
    renewAt: tokens.expires_in ? Date.now() + tokens.expires_in * 1000 * 0.75 : undefined,
  }
  setSession({ user, authorization, provider })
}
