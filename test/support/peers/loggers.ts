import type { Logger } from '../../../lib/index.ts'

/** A logger that drops the lines of all levels but these. */
export function loggerWith(levels: Partial<Logger> = {}): Logger {
  return { debug() {}, info() {}, warn() {}, error() {}, ...levels }
}
