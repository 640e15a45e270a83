/** The entry point `vivarium/fastify`: a plugin with the client, probes, metrics and the admin page. Exports only. */

export { type FastifyVivariumOptions, fastifyVivarium } from './plugin.js'
export type { FastifyRouteOptions } from './routes.js'
