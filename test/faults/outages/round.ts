/**
 * One round of a row: the fault begins, lasts and ends, and the ensemble becomes whole again.
 * It throws for what must hold on any machine. verdict.ts judges the figures that it returns.
 */
import { setTimeout as pause } from 'node:timers/promises'
import { until } from '../../support/until.ts'
import { WAIT_MS } from '../harness/member-process.ts'
import type { Ensemble, Member, Setting } from './ensemble.ts'
import { LoadCheck } from './load-check.ts'
import type { Row } from './rows.ts'
import { machineNow } from './writer.ts'

/** Longer than `syncLimitTicks` and the session timeout, by more than a tick. */
const LIMITS_MS = 13_000
/** A member that returns after a long fault has more than a tick to cause an election. */
const AFTERWARDS_MS = 2500
const HEARTBEAT_MS = 1000
/** Cold code would make the usual latency look worse than it is. */
const WARM_UP_MS = 10_000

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
  /** Of the victim's embedded client, if the ensemble is loaded. */
  readonly hasLostLease: boolean
  /** The latencies of the load before and during the fault, if the ensemble is loaded. */
  readonly usualMs: readonly number[]
  readonly duringMs: readonly number[]
}

/** @param number counts the rounds of the row from 0 */
export async function runRound(row: Row, ensemble: Ensemble, setting: Setting, number: number): Promise<Round> {
  const { random, thread, isTimed, noiseMs } = setting
  // The fault may begin at any moment between two heartbeats.
  await pause(random.integer(0, HEARTBEAT_MS))
  const { leader, learners, members, elections } = ensemble
  const each = members[number % members.length]!
  const victim = { leader, follower: learners[0]!, observer: learners.at(-1)!, each, none: leader }[row.victim]
  const others = members.filter(member => row.victim === 'none' || member !== victim)
  const load = row.isLoaded ? new LoadCheck(ensemble, victim) : undefined
  if (isTimed && number === 0) await load?.usual(WARM_UP_MS)
  const usualMs = isTimed ? await load?.usual(row.lastsMs!) : undefined
  await Promise.all(members.map(member => member.order('losses')))
  await load?.take()

  const cure = await row.fault(victim, ensemble, random)
  const began = machineNow()
  let writtenAt: number[][]
  let duringMs: readonly number[] | undefined
  let takenAt = Promise.resolve<number[]>([])
  try {
    if (row.isIdle) await pause(LIMITS_MS)
    writtenAt = await Promise.all(others.map(member => member.order('write')))
    if (row.lasts === 'expiry' || row.keepsLease) takenAt = others[0]!.order('contend', victim.id)
    // `checkLeases` reports its error.
    takenAt.catch(() => {})
    if (row.lasts === 'expiry') await takenAt
    if (row.lasts === 'handover' && !(thread && row.sparesThread))
      await until('another member leads', () => ensemble.leader !== victim, WAIT_MS)
    if (row.lasts === 'handover' || (row.lasts === 'limits' && !row.isIdle)) await pause(LIMITS_MS)
    if (row.lasts === 'noise') await pause(noiseMs)
    if (row.lastsMs !== undefined) await pause(Math.max(0, began + row.lastsMs - machineNow()))
    await ensemble.watchedBy(others)
    duringMs = await load?.take()
  } finally {
    await cure()
  }
  if (row.lasts !== 'write') await pause(AFTERWARDS_MS)
  const [own] = row.isLoaded ? await victim.order('losses') : []
  if (row.keepsLease) await victim.order('release')
  await checkLeases(victim, await takenAt)
  await ensemble.whole()
  await load?.finish()

  const losses = (await Promise.all(others.map(member => member.order('losses')))).flat()
  return {
    writesAgainMs: Math.max(...writtenAt.flat()) - began,
    embeddedMs: Math.max(began, ...writtenAt.flatMap(times => times.slice(0, -1))) - began,
    elections: ensemble.elections - elections,
    failedCalls: losses.flatMap(({ calls }) => calls),
    sessionsLost: losses.reduce((sum, { sessions }) => sum + sessions, 0),
    leasesLost: losses.reduce((sum, { leases }) => sum + leases, 0),
    hasLostLease: own !== undefined && own.leases > 0,
    usualMs: usualMs ?? [],
    duringMs: duringMs ?? [],
  }
}

/** A lease ends at its holder before another client gets the lock (S13). */
async function checkLeases(victim: Member, takenAt: readonly number[]): Promise<void> {
  const trustedAt = await victim.order('trustedAt')
  for (const [index, at] of takenAt.entries())
    if (trustedAt[index]! >= at)
      throw new Error(`member ${victim.id} trusted its lease ${trustedAt[index]! - at} ms after another had the lock`)
}
