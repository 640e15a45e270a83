/** Opens sessions as fast as the servers allow. */
import { cpuMs } from '../machine.ts'
import { Session } from './session.ts'

export interface SessionStarts {
  readonly kind: 'sessionStarts'
  readonly hosts: readonly string[]
  readonly count: number
  /** Sessions that are being opened at any time. */
  readonly inFlight: number
  readonly pids: readonly number[]
}

export interface SessionStartsResult {
  readonly perSecond: number
  /** For one start. */
  readonly serverCpuMs: number
}

export async function sessionStarts({ hosts, count, inFlight, pids }: SessionStarts): Promise<SessionStartsResult> {
  const sessions: Session[] = []
  let started = 0
  const lane = async (): Promise<void> => {
    while (started < count) sessions.push(await Session.open(hosts[started++ % hosts.length]!))
  }
  const cpu = cpuMs(pids)
  const begun = performance.now()
  await Promise.all(Array.from({ length: inFlight }, lane))
  const elapsed = performance.now() - begun
  const spent = cpuMs(pids) - cpu
  await Promise.all(sessions.map(session => session.close()))
  return { perSecond: (count * 1000) / elapsed, serverCpuMs: spent / count }
}
