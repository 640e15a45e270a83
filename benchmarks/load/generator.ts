/**
 * A process that loads servers, so that its CPU time is apart from theirs.
 * It stays for all rounds, and is warm like the servers. Started by ../contest.ts; one job at a time.
 * Each kind of load has a file of its own in this folder.
 */
import { type Calls, calls } from './calls.js'
import type { ClientCalls } from './client-calls.js'
import { type EtcdFill, etcdFill } from './etcd-fill.js'
import { type EtcdHolding, etcdHolding } from './etcd-holding.js'
import { type FanOut, fanOut } from './fan-out.js'
import { type Fill, fill } from './fill.js'
import { type FirstWrite, firstWrite } from './first-write.js'
import { type Holding, holding } from './holding.js'
import { type PacedWrites, pacedWrites } from './paced-writes.js'
import { type PairedCalls, pairedCalls } from './paired-calls.js'
import { type SessionStarts, sessionStarts } from './session-starts.js'
import { type SteadyWrites, steadyWrites } from './steady-writes.js'
import { type Visibility, visibility } from './visibility.js'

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
      return import('./client-calls.js').then(({ clientCalls }) => clientCalls(job))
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
