// Serves the management page, which `npm run build` has made.

import type { FastifyInstance, FastifyReply } from 'fastify'
import { redirectToFolder, StaticSite } from './static-site.ts'

const page = new StaticSite(new URL('./page.json.br', import.meta.url))

/** Nothing runs on the page, and nothing is asked, but what comes from here. */
const contentPolicy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'self'",
].join('; ')

/** Browsers go by this part of a policy in place of `X-Frame-Options`, so both have to say the same. */
export function withFrameAncestors(policy: string, reply: FastifyReply): string {
  const ancestors = reply.getHeader('x-frame-options') === 'DENY' ? 'none' : 'self'
  return `${policy}; frame-ancestors '${ancestors}'`
}

export function addPageRoutes(server: FastifyInstance): void {
  server.get('/', async (request, reply) => {
    reply.headers({
      'content-security-policy': withFrameAncestors(contentPolicy, reply),
      'referrer-policy': reply.getHeader('referrer-policy') ?? 'no-referrer',
      'cross-origin-opener-policy': 'same-origin',
    })
    return redirectToFolder(request, reply) ?? page.send(request, reply, 'index.html')
  })

  // An identity provider sends browsers back to the address that RabbitMQ has for it.
  server.get('/js/oidc-oauth/login-callback.html', (request, reply) =>
    reply.redirect(`../../${/\?.*/.exec(request.url)?.[0] ?? ''}`),
  )

  server.get('/assets/:file', async (request, reply) => {
    const { file } = request.params as { readonly file: string }
    // A file with another text has another name.
    reply.header('cache-control', 'public, max-age=31536000, immutable')
    return page.send(request, reply, `assets/${file}`)
  })
}
