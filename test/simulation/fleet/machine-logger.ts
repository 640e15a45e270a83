/** The logger of a simulated machine. */
import type { PeerId } from '../../../lib/model/ids.ts'
import { type Logger, logLevels } from '../../../lib/platform/logger.ts'
import type { Timeline } from '../../../lib/testing/virtual/timeline.ts'

/** @param failed gets the line with which the peer reports that it has failed */
export function machineLogger(
  id: PeerId,
  time: Timeline,
  trace: ((line: string) => void) | undefined,
  failed?: (line: string) => void,
): Logger {
  const write = (level: string) => (message: string, fields?: object) => {
    const line = () => `machine ${id} ${level}: ${message} ${JSON.stringify(fields, asText)}`
    trace?.(`${time.now().toFixed(3).padStart(11)}  ${line()}`)
    if (message.includes('has failed, and stops')) failed?.(line())
  }
  return Object.fromEntries(logLevels.map(level => [level, write(level)])) as Record<keyof Logger, Logger['info']>
}

function asText(_: string, value: unknown): unknown {
  if (value instanceof Error) return value.stack
  return typeof value === 'bigint' ? `${value}` : value
}
