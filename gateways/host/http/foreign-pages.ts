// A browser on the broker's machine connects from a loopback address for any site that it shows. This finds out
// whether a request is that of a page from elsewhere.

import type { IncomingHttpHeaders } from 'node:http'
import { isIP } from 'node:net'
import { hostname } from 'node:os'
import { isLoopback } from '../peer-address.ts'

const ownName = hostname().toLowerCase()
const [shortName] = ownName.split('.')
const ownNames = ['localhost', '0.0.0.0', '[::1]', ownName, shortName, `${shortName}.local`]

/** The origin of the page that sends a request, unless it is from this machine or one of `allowed`. */
export function foreignOriginOf(
  headers: IncomingHttpHeaders,
  allowed: readonly string[],
): string | undefined {
  const { host = '', origin, upgrade } = headers
  // Libraries for WebSockets send no origin, or the address that they dial.
  const namesOtherHost =
    upgrade !== undefined && origin !== undefined && hostOf(origin) !== hostOf(`http://${host}`)
  if (!namesOtherHost && !isBrowser(headers)) return undefined
  // Without an origin, the page is at the name that it asks. Its site may have pointed that name at this machine.
  const isAtHost = origin === undefined || headers['sec-fetch-site'] === 'same-origin'
  const origins = isAtHost ? [`http://${host}`, `https://${host}`] : [origin]
  return origins.some((each) => allowed.includes(each) || isLocal(each)) ? undefined : origins[0]
}

/**
 * Some browsers let a page change `User-Agent`, but none lets it remove `Accept-Language` or set a `Sec-` header.
 * The `fetch` of Node.js sends `Accept-Language` too, and unlike a browser `Sec-Fetch-Mode` without `Sec-Fetch-Site`.
 */
function isBrowser(headers: IncomingHttpHeaders): boolean {
  return (
    headers['sec-fetch-site'] !== undefined ||
    (headers['accept-language'] !== undefined && headers['sec-fetch-mode'] === undefined) ||
    headers['user-agent']?.includes('Gecko') === true
  )
}

/** The origin `null` is not local. Files have it, but so has a sandboxed frame of any site. */
function isLocal(origin: string): boolean {
  // Installed programs have schemes of their own.
  if (/^(file|app|[a-z]+-extension):\/\//.test(origin)) return true
  const name = hostOf(origin)
  if (isIP(name) !== 0 && isLoopback(name)) return true
  return ownNames.includes(name) || name.endsWith('.localhost')
}

function hostOf(origin: string): string {
  return URL.parse(origin)?.hostname ?? ''
}
