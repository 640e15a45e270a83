/** The entry point `vivarium/nestjs`. Exports only. */

export type { CronTime, FleetCronOptions } from './cron-options.ts'
export {
  FleetCron,
  type JobDecorator,
  type LiveJobOption,
  OnLeader,
  type OnLeaderOptions,
  QueueWorker,
  type QueueWorkerOptions,
} from './decorators.ts'
export { type IndicatorResult, VivariumHealthIndicator } from './health-indicator.ts'
export type { VivariumModuleAsyncOptions, VivariumModuleOptions } from './module-options.ts'
export { getSettingsToken, InjectSettings, type RegisteredSettingsOptions } from './settings-module.ts'
export { VivariumModule } from './vivarium-module.ts'
