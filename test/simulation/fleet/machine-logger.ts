/** The logger of a simulated machine. It writes to the trace, and reports a peer that fails (R1). */
import type { PeerId } from '../../../lib/model/ids.js'
import { type Logger, logLevels } from '../../../lib/platform/logger.js'
import type { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.js'
import type { Verdict } from '../host/checkers/verdict.js'

export function machineLogger(
  id: PeerId,
  run: { readonly ensemble: VirtualEnsemble; readonly verdict: Verdict },
  trace: ((line: string) => void) | undefined,
): Logger {
  const write = (level: string) => (message: string, fields?: object) => {
    const line = () => `machine ${id} ${level}: ${message} ${JSON.stringify(fields, asText)}`
    trace?.(`${run.ensemble.timeline.now().toFixed(3).padStart(11)}  ${line()}`)
    if (message.includes('has failed, and stops') && run.ensemble.peer(id).process) run.verdict.report('R1', line())
  }
  return Object.fromEntries(logLevels.map(level => [level, write(level)])) as Record<keyof Logger, Logger['info']>
}

function asText(_: string, value: unknown): unknown {
  if (value instanceof Error) return value.stack
  return typeof value === 'bigint' ? `${value}` : value
}
