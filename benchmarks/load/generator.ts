/**
 * A process that loads servers, so that its CPU time is apart from theirs.
 * It stays for all rounds, and is warm like the servers. Started by ../contest.ts; one job at a time.
 * Each kind of load has a file of its own in this folder.
 */
import { type Calls, calls } from './calls.ts'
import type { ClientCalls } from './client-calls.ts'
import { type EtcdFill, etcdFill } from './etcd-fill.ts'
import { type EtcdHolding, etcdHolding } from './etcd-holding.ts'
import { type FanOut, fanOut } from './fan-out.ts'
import { type Fill, fill } from './fill.ts'
import { type FirstWrite, firstWrite } from './first-write.ts'
import { type Holding, holding } from './holding.ts'
import { type PacedWrites, pacedWrites } from './paced-writes.ts'
import { type PairedCalls, pairedCalls } from './paired-calls.ts'
import { type SessionStarts, sessionStarts } from './session-starts.ts'
import { type SteadyWrites, steadyWrites } from './steady-writes.ts'
import { type Visibility, visibility } from './visibility.ts'

export type Job =
  | Calls
  | ClientCalls
  | EtcdFill
  | EtcdHolding
  | FanOut
  | Fill
  | FirstWrite
  | Holding
  | PacedWrites
  | PairedCalls
  | SessionStarts
  | SteadyWrites
  | Visibility

process.on('disconnect', () => process.exit())
process.on('message', async (job: Job) => {
  try {
    process.send!({ result: await run(job) })
  } catch (error) {
    process.send!({ error: String(error) })
  }
})

function run(job: Job): Promise<unknown> {
  switch (job.kind) {
    case 'calls':
      return calls(job)
    case 'clientCalls':
      // Only this load needs the library in its process.
      return import('./client-calls.ts').then(({ clientCalls }) => clientCalls(job))
    case 'etcdFill':
      return etcdFill(job)
    case 'etcdHolding':
      return etcdHolding(job)
    case 'fanOut':
      return fanOut(job)
    case 'fill':
      return fill(job)
    case 'firstWrite':
      return firstWrite(job)
    case 'holding':
      return holding(job)
    case 'pacedWrites':
      return pacedWrites(job)
    case 'pairedCalls':
      return pairedCalls(job)
    case 'steadyWrites':
      return steadyWrites(job)
    case 'sessionStarts':
      return sessionStarts(job)
    case 'visibility':
      return visibility(job)
  }
}
