/** The entry point `vivarium/fastify`: a plugin with the client, probes, metrics and the admin page. Exports only. */

export { type FastifyVivariumOptions, fastifyVivarium } from './plugin.ts'
export type { FastifyRouteOptions } from './routes.ts'
