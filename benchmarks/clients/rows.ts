/** What the question `clients` measures. */
import type { ClientCalls } from '../load/client-calls.ts'

export interface Row extends Pick<ClientCalls, 'operation' | 'bytes' | 'inFlight'> {
  readonly what: string
  /** The ids of its two figures. */
  readonly rateId: string
  readonly cpuId: string
}

function row(operation: Row['operation'], what: string, inFlight: number, bytes = 100): Row {
  const rateId = `client-${operation}-${bytes}-${inFlight}`
  return { operation, bytes, inFlight, what: `${what}, ${inFlight} in flight`, rateId, cpuId: `${rateId}-cpu` }
}

export const rows: readonly Row[] = [
  ...[1, 64, 512].map(inFlight => row('get', 'get of 100 bytes', inFlight)),
  row('get', 'get of 100 kB', 8, 100_000),
  row('exists', 'exists', 64),
  row('children', 'list of 100 children', 64),
  ...[1, 64, 512].map(inFlight => row('set', 'set of 100 bytes', inFlight)),
  row('create', 'create, then delete', 64),
  row('multi', 'multi of check and set', 64),
  row('watch', 'set, until a watcher has the data', 64),
]
