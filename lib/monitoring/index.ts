/** The entry point `vivarium/http`: routes to mount in `node:http`, express or fastify. */

export { healthCodes } from '../model/health-causes.ts'
export { type AdminHandler, adminHandler } from './admin/admin-handler.ts'
export type { AdminOptions } from './admin/source.ts'
export {
  type HasHealth,
  type HealthHandler,
  type HealthHandlerOptions,
  type HealthRequest,
  type HealthSource,
  healthHandler,
  healthPaths,
} from './health-handler.ts'
export type { HttpResponse, RawRequest, RawResponse } from './http-adapter.ts'
export { type MetricsHandler, type MetricsHandlerOptions, metricsHandler } from './metrics-handler.ts'
export { type PositionHandler, type PositionRequest, positionHandler } from './position-handler.ts'
export type { ReadinessOptions } from './readiness.ts'
