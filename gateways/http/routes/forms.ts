// The forms by which people log in.

import type { FastifyRequest } from 'fastify'

/** The options of such a route. Everybody can send a form, so it has to be small. */
export const ofForm = { bodyLimit: 16384, config: { takesForm: true } } as const

export function optionalFieldOf({ body }: FastifyRequest, name: string): string {
  return (body as URLSearchParams | undefined)?.get(name) ?? ''
}
