/** The options of `VivariumModule`, and their defaults. `start` validates those that it takes. */

import { type ConfigurableModuleAsyncOptions, Logger as NestLogger } from '@nestjs/common'
import { allMessages, isError, textOf } from '../../model/thrown-text.ts'
import { allStacks, type Logger, logLine } from '../../platform/logger.ts'
import { checkOptions, isRecord, must, throwIfAny, trueOrFalse, wholeNumber } from '../../platform/option-checks.ts'
import type { StartOptions } from '../../start/start-options.ts'

/** The options of `start`, and those of the jobs. Nest handles the signals, with `app.enableShutdownHooks()`. */
export interface VivariumModuleOptions extends Omit<StartOptions, 'stopOnSignal' | 'logger'> {
  /** The log of the peer and of the jobs. @default Nest's logger, with the context `Vivarium` */
  readonly logger?: Logger | undefined
  /** With false, this instance checks the decorated methods and runs none, as a script would want. @default true */
  readonly jobs?: boolean | undefined
  /**
   * How long the shutdown waits for running jobs, in ms. Then it continues with a warning. The `lease.signal` of an
   * item or a run aborts after four fifths of this time. @default 5000
   */
  readonly jobStopTimeoutMs?: number | undefined
}

/** `imports`, and `useFactory` with `inject`, or `useClass` or `useExisting` with `createVivariumOptions()`. */
export type VivariumModuleAsyncOptions = ConfigurableModuleAsyncOptions<VivariumModuleOptions, 'createVivariumOptions'>

export interface ResolvedModuleOptions {
  readonly start: StartOptions & { readonly logger: Logger }
  readonly jobs: boolean
  readonly jobStopTimeoutMs: number
}

const checks = {
  jobs: trueOrFalse,
  jobStopTimeoutMs: wholeNumber({ min: 0, max: 86_400_000 }),
  stopOnSignal: must(value => value === false, 'left out: call app.enableShutdownHooks()'),
}

/** @throws BAD_OPTIONS */
export function resolveModuleOptions(options: VivariumModuleOptions = {}): ResolvedModuleOptions {
  if (!isRecord(options as unknown)) throwIfAny('VivariumModule', ['options must be an object'])
  const given: VivariumModuleOptions & StartOptions = { ...options }
  const { jobs = true, jobStopTimeoutMs = 5000, stopOnSignal, logger = nestLogger(), ...start } = given
  checkOptions('VivariumModule', { jobs, jobStopTimeoutMs, stopOnSignal }, checks)
  return { start: { ...start, logger }, jobs, jobStopTimeoutMs }
}

/** Writes vivarium's log to Nest's logger, under the context `Vivarium`. So `app.useLogger` and its levels apply. */
function nestLogger(): Logger {
  const nest = new NestLogger('Vivarium')
  return {
    debug: (message, fields) => nest.debug(logLine(message, fields)),
    info: (message, fields) => nest.log(logLine(message, fields)),
    warn: (message, fields) => nest.warn(logLine(message, fields)),
    error(message, fields = {}) {
      const { error } = fields
      // Nest takes the stack as an argument of its own.
      if (isError(error))
        nest.error(logLine(message, { ...fields, error: allMessages(error, textOf(error)) }), allStacks(error))
      else nest.error(logLine(message, fields))
    },
  }
}
