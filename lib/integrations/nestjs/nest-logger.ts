/** Writes vivarium's log to Nest's logger, under the context `Vivarium`. So `app.useLogger` and its levels apply. */
import { Logger as NestLogger } from '@nestjs/common'
import { type Logger, logLine } from '../../platform/logger.js'

export function nestLogger(): Logger {
  const nest = new NestLogger('Vivarium')
  return {
    debug: (message, fields) => nest.debug(logLine(message, fields)),
    info: (message, fields) => nest.log(logLine(message, fields)),
    warn: (message, fields) => nest.warn(logLine(message, fields)),
    error(message, fields = {}) {
      const { error } = fields
      // Nest takes the stack as an argument of its own.
      if (error instanceof Error) nest.error(logLine(message, { ...fields, error: String(error) }), error.stack)
      else nest.error(logLine(message, fields))
    },
  }
}
