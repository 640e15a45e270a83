/** The entry point `vivarium/nestjs`. Exports only. */

export type { CronTime, FleetCronOptions } from './cron-options.js'
export {
  FleetCron,
  type JobDecorator,
  type LiveJobOption,
  OnLeader,
  type OnLeaderOptions,
  QueueWorker,
  type QueueWorkerOptions,
} from './decorators.js'
export { type IndicatorResult, VivariumHealthIndicator } from './health-indicator.js'
export type { VivariumModuleAsyncOptions, VivariumModuleOptions } from './module-options.js'
export { getSettingsToken, InjectSettings, type RegisteredSettingsOptions } from './settings-module.js'
export { VivariumModule } from './vivarium-module.js'
