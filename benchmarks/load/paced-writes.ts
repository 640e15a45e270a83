/** Writes of 100 bytes to one znode at a fixed pace, through one session on each of the hosts. */
import { threadClock } from '../machine.ts'
import { openLoop, type Pace } from './open-loop.ts'
import { create, NODE_EXISTS, set } from './requests.ts'
import { Session } from './session.ts'
import { valueAt } from './values.ts'

const PATH = '/paced'
export const PACED_BYTES = 100

export interface PacedWrites extends Pace {
  readonly kind: 'pacedWrites'
  readonly hosts: readonly string[]
  readonly pids: readonly number[]
}

export interface PacedLoad {
  /** In ms, one value a write. */
  readonly latencies: readonly number[]
  /** Of all servers, for one write. It includes what they do between two writes. */
  readonly serverCpuMs: number
}

export async function pacedWrites(job: PacedWrites): Promise<PacedLoad> {
  const sessions = await Promise.all(job.hosts.map(host => Session.open(host)))
  await sessions[0]!.call(create(PATH, valueAt(PACED_BYTES, 0)), NODE_EXISTS)
  const frames = Array.from({ length: job.count }, (_, index) => set(PATH, valueAt(PACED_BYTES, index + 1)))
  const cpuMs = threadClock(job.pids)
  const latencies = await openLoop(job, (index, done) =>
    sessions[index % sessions.length]!.send(frames[index]!, error => done(error === 0)),
  )
  const serverCpuMs = cpuMs() / job.count
  await Promise.all(sessions.map(session => session.close()))
  return { latencies, serverCpuMs }
}
