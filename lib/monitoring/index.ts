/** The entry point `vivarium/http`: routes to mount in `node:http`, express or fastify. */

export { healthCodes } from '../model/health-causes.js'
export { type AdminHandler, adminHandler } from './admin/admin-handler.js'
export type { AdminOptions } from './admin/source.js'
export {
  type HasHealth,
  type HealthHandler,
  type HealthHandlerOptions,
  type HealthRequest,
  type HealthSource,
  healthHandler,
  healthPaths,
} from './health-handler.js'
export type { HttpResponse, RawRequest, RawResponse } from './http-adapter.js'
export { type MetricsHandler, type MetricsHandlerOptions, metricsHandler } from './metrics-handler.js'
export type { ReadinessOptions } from './readiness.js'
