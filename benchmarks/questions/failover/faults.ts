/** The ways in which a leader fails. The cut needs namespaces, and is in cut-program.ts. */
import { once } from 'node:events'
import { connect } from 'node:net'
import type { Contestant } from '../../contestants.ts'
import { type Ensemble, eventually } from '../../ensembles/ensemble.ts'
import { isStopped, monotonicMs } from '../../machine.ts'

/** Resolves when the server can take part in no further write. */
export type Fault = (ensemble: Ensemble, server: number, who: Contestant) => Promise<Failure>

/** The times are in ms of the monotonic clock. */
export interface Failure {
  /** Just before the fault. */
  readonly at: number
  /** When the kernel closes the server's connections. Undefined for a silent fault. */
  readonly closed?: Promise<number>
  /** Ends the server's process, so that it can be started again. */
  end(): Promise<unknown>
}

export const kill: Fault = async (ensemble, server) => {
  const { hostname, port } = new URL(`tcp://${ensemble.hosts[server]}`)
  const socket = connect(Number(port), hostname)
  await once(socket, 'connect')
  socket.on('error', () => {}).resume()
  const closed = new Promise<number>(resolve => socket.once('close', () => resolve(monotonicMs())))
  const at = monotonicMs()
  const gone = ensemble.kill(server)
  return { at, closed, end: () => gone }
}

export const freeze: Fault = async (ensemble, server) => {
  const pid = ensemble.pid(server)
  const at = monotonicMs()
  process.kill(pid, 'SIGSTOP')
  // The threads stop one by one. Those that still run could commit the write that ends the trial.
  await eventually(async () => isStopped(pid) || undefined, 10_000, 1)
  return { at, end: () => ensemble.kill(server) }
}
