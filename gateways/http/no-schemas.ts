// Routes check their input themselves, to answer as RabbitMQ does. So no server needs Fastify's compilers of
// JSON schemas, which are a third of the code that it would load.

import type { FastifyServerOptions } from 'fastify'

/** Options for every call of `fastify`. */
export const noSchemas: Pick<FastifyServerOptions, 'schemaController'> = {
  schemaController: { compilersFactory: { buildValidator: refuse, buildSerializer: refuse } },
}

function refuse(): never {
  throw new Error('a route cannot have a schema, because the compilers are not loaded')
}
