/**
 * One round of a row: the fault begins, lasts and ends, and the ensemble becomes whole again.
 * It throws for what must hold on any machine. verdict.ts judges the figures that it returns.
 */
import { setTimeout as pause } from 'node:timers/promises'
import { until } from '../../support/until.js'
import { machineNow } from '../blocked/writer.js'
import type { Ensemble, Setting } from './ensemble.js'
import { type Member, WAIT_MS } from './member.js'
import type { Row } from './rows.js'

/** Longer than `syncLimitTicks` and the session timeout, by more than a tick. */
const LIMITS_MS = 13_000
/** A member that returns after a long fault has more than a tick to cause an election. */
const AFTERWARDS_MS = 2500
const HEARTBEAT_MS = 1000

export interface Round {
  /** From the beginning of the fault until each application of the others has had a new write acknowledged. */
  readonly writesAgainMs: number
  /** The same, of the embedded clients alone. */
  readonly embeddedMs: number
  readonly elections: number
  /** These three are of the applications at the other members. */
  readonly failedCalls: readonly string[]
  readonly sessionsLost: number
  readonly leasesLost: number
}

export async function runRound(row: Row, ensemble: Ensemble, setting: Setting, noiseMs: number): Promise<Round> {
  const { random, thread } = setting
  // The fault may begin at any moment between two heartbeats.
  await pause(random.integer(0, HEARTBEAT_MS))
  const { leader, learners, members, elections } = ensemble
  const victim = { leader, follower: learners[0]!, observer: learners.at(-1)!, none: leader }[row.victim]
  const others = members.filter(member => row.victim === 'none' || member !== victim)
  await Promise.all(members.map(member => member.order('losses')))

  const cure = await row.fault(victim, ensemble, random)
  const began = machineNow()
  let writtenAt: number[][]
  let takenAt: number[] = []
  try {
    if (row.isIdle) await pause(LIMITS_MS)
    writtenAt = await Promise.all(others.map(member => member.order('write')))
    if (row.lasts === 'expiry') takenAt = await others[0]!.order('contend', victim.id)
    if (row.lasts === 'handover' && !(thread && row.sparesThread))
      await until('another member leads', () => ensemble.leader !== victim, WAIT_MS)
    if (row.lasts === 'handover' || (row.lasts === 'limits' && !row.isIdle)) await pause(LIMITS_MS)
    if (row.lasts === 'noise') await pause(noiseMs)
    await ensemble.watchedBy(others)
  } finally {
    await cure()
  }
  if (row.lasts !== 'write') await pause(AFTERWARDS_MS)
  await checkLeases(victim, takenAt)
  await ensemble.whole()

  const losses = (await Promise.all(others.map(member => member.order('losses')))).flat()
  return {
    writesAgainMs: Math.max(...writtenAt.flat()) - began,
    embeddedMs: Math.max(began, ...writtenAt.flatMap(times => times.slice(0, -1))) - began,
    elections: ensemble.elections - elections,
    failedCalls: losses.flatMap(({ calls }) => calls),
    sessionsLost: losses.reduce((sum, { sessions }) => sum + sessions, 0),
    leasesLost: losses.reduce((sum, { leases }) => sum + leases, 0),
  }
}

/** A lease ends at its holder before another client gets the lock (S13). */
async function checkLeases(victim: Member, takenAt: readonly number[]): Promise<void> {
  const trustedAt = await victim.order('trustedAt')
  for (const [index, at] of takenAt.entries())
    if (trustedAt[index]! >= at)
      throw new Error(`member ${victim.id} trusted its lease ${trustedAt[index]! - at} ms after another had the lock`)
}
