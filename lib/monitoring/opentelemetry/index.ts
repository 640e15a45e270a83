/** The entry point for OpenTelemetry. It needs the API package of OpenTelemetry. */
export { bridgeMetrics, type MetricsBridgeOptions } from './metrics.ts'
export { bridgeTracing, type TracingBridgeOptions } from './tracing.ts'
