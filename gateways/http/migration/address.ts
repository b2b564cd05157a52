// Reads the address of an old broker as people type it. No error quotes it, since nobody can tell where the
// password is in a malformed one.

import { badRequest } from '../api-error.ts'

export interface TypedAddress {
  /** Where its HTTP API may be, the likeliest first. They have the options for TLS, and no login. */
  readonly urls: readonly string[]
  readonly user: string | undefined
  readonly password: string | undefined
}

const form = 'http://user:password@host:15672'
const tlsOptions = 'cacertfile|certfile|keyfile|password|verify|server_name_indication'
/** A password may have any character, so what can follow the host is cut off first, and only if it is unmistakable. */
const parts = new RegExp(
  `^(?:([a-z][a-z\\d+]*)://)?(.*?)(\\?(?:${tlsOptions})=.*?)?(?:/#/.*)?$`,
  'is',
)

export function readAddress(typed: string): TypedAddress {
  const [, written, rest = '', query = ''] = parts.exec(typed.trim()) ?? []
  const at = rest.lastIndexOf('@')
  const place = rest.slice(at + 1)
  const port = /^(?:\[.*?\]|[^:/]*):(\d+)(?:[/#?]|$)/.exec(place)?.[1]
  const scheme = written?.toLowerCase() ?? (port === '15671' || port === '443' ? 'https' : 'http')
  if (scheme !== 'http' && scheme !== 'https')
    throw badRequest(
      `a migration needs the address of the old broker's HTTP API, as ${form}, and finds its other listeners there`,
    )
  const url = /^[^/\\]/.test(place) ? URL.parse(`${scheme}://${place}`) : null
  if (url === null) throw badRequest(`the address of the old broker must have the form ${form}`)
  if (url.search !== '')
    throw badRequest(`the query of the address may only have ${tlsOptions.replaceAll('|', ', ')}`)
  const path = url.pathname.replace(/(\/api(\/.*)?|\/index\.html|\/+)$/, '')
  const usual = scheme === 'https' ? ['443', '15671'] : ['15672', ...(written ? ['80'] : [])]
  const [user, password] = at < 0 ? [] : rest.slice(0, at).split(/:(.*)/s).map(decoded)
  return {
    urls: (port === undefined ? usual : [port]).map(
      (each) => new URL(`${scheme}://${url.hostname}:${each}${path}${query}`).href,
    ),
    user: user || undefined,
    password: password || undefined,
  }
}

/** Without its options, of which one is the password of a key file. */
export function shownAddress(url: string): string {
  return url.replace(/\/?(\?.*)?$/s, '')
}

/** What is no valid percent-encoding is meant as it stands. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}
