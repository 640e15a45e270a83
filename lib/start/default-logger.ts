import { consoleLogger, type Logger, type LogLevel } from '../platform/logger.ts'
import type { Variables } from './variables.ts'

/** The logger of a `start()` that is given none. */
export function defaultLogger(mode: Variables['mode'], level: LogLevel | undefined): Logger {
  const logger = consoleLogger({ level: level ?? (mode === 'member' ? 'info' : 'warn') })
  if (mode !== 'remote' || level !== undefined) return logger
  let hasRead = false
  return {
    ...logger,
    // An operator who changes the secret waits for this line. As a warning, it stays out of a Job's standard output.
    info(message, fields = {}) {
      if (message !== 'read the secret file') return
      const { secrets } = fields
      if (hasRead || secrets !== 1) logger.warn(message, fields)
      hasRead = true
    },
  }
}
