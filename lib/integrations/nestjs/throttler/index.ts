/** The entry point `vivarium/nestjs/throttler`. Exports only. */

export { VivariumThrottlerStorage } from './throttler-storage.ts'
