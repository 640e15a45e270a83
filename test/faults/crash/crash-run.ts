/**
 * One crash test: three processes, eight writers without pause, kills by a seeded schedule, then the checks.
 * - In the first half of the kills, members 2 and 3 retain little log. After a restart they are sent a snapshot.
 * - In the second half all members keep everything, so the log has every write of that half.
 * - A seed fixes the kills and the writes, but not their interleaving. It often reproduces a bug, but not always.
 */
import { setTimeout as pause } from 'node:timers/promises'
import { until } from '../../support/until.ts'
import { FaultRandom } from '../fault-random.ts'
import { WAIT_MS } from '../harness/member-process.ts'
import { loopback } from '../harness/network.ts'
import { Cluster } from './cluster.ts'
import { Ledger } from './ledger.ts'
import type { Mutant } from './mutants.ts'
import { checkLive, progress, startMissing } from './settled.ts'
import { verifyDisks } from './verify.ts'

export interface CrashOptions {
  readonly kills: number
  readonly seed: number
  readonly mutant?: Mutant | undefined
  readonly say: (line: string) => void
}

export interface CrashResult {
  readonly violations: readonly string[]
  readonly killed: Readonly<Record<KillKind, number>>
  readonly acknowledged: number
  readonly unknown: number
  readonly elections: number
  readonly foundInLog: number
}

type KillKind = 'leader' | 'follower' | 'all'
const kinds: Readonly<Record<KillKind, number>> = { leader: 4, follower: 4, all: 2 }
const KILLS_PER_CHECK = 10
const PACE = { burstPauseMs: 0, sessionTimeoutMs: 3000, observe: false }

export async function runCrashTest({ kills, seed, mutant, say }: CrashOptions): Promise<CrashResult> {
  const ledger = new Ledger()
  const cluster = new Cluster({ seed, network: await loopback(3), pace: PACE }, ledger)
  const random = new FaultRandom(seed, 'crash')
  const killed = { leader: 0, follower: 0, all: 0 }
  let foundInLog = 0
  try {
    cluster.logBytesKept = member => (member === 1 ? 1024 ** 3 : 1)
    let activeMutant: Mutant | undefined = mutant === 'ack-early' ? mutant : undefined
    startMissing(cluster, activeMutant)
    await progress(cluster, ledger)
    for (let count = 1; count <= kills && ledger.violations.length === 0; count++) {
      if (count === Math.floor(kills / 2) + 1) cluster.logBytesKept = () => 1024 ** 3
      // The first three kills are one of each kind, whatever the seed.
      const kind = count <= 3 ? (['leader', 'follower', 'all'] as const)[count - 1]! : random.weighted(kinds)
      await pause(random.integer(50, 1500))
      await until('leader', () => cluster.leader !== undefined && cluster.running.length > 1, WAIT_MS)
      const leader = cluster.leader!
      const followers = cluster.running.filter(each => each !== leader)
      const victims = kind === 'all' ? cluster.running : [kind === 'leader' ? leader : random.pick(followers)]
      await cluster.kill(...victims)
      killed[kind] += 1
      say(
        `${String(count).padStart(3)}  kill -9 ${kind} (${victims.join(', ')})  acknowledged ${ledger.counts.acknowledged}`,
      )
      // All members must forget the same entries. If only some did, the members would notice it themselves.
      activeMutant = mutant === 'lose-last-group' && kind !== 'all' ? undefined : mutant
      if (random.withProbability(0.3) && victims.length === 1) {
        // At the next kill this member is still down, or catching up.
        void pause(random.integer(0, 2000)).then(() => startMissing(cluster, activeMutant))
        continue
      }
      await pause(random.integer(0, 1000))
      startMissing(cluster, activeMutant)
      await progress(cluster, ledger)
      if (count % KILLS_PER_CHECK === 0 && count < kills) {
        await checkLive(cluster, ledger)
        await cluster.resume()
      }
    }
    await pause(2000)
    startMissing(cluster, undefined)
    const live = await checkLive(cluster, ledger)
    await cluster.kill(...cluster.running)
    const verified = await verifyDisks(
      cluster.ids.map(member => cluster.dataDirOf(member)),
      live,
      cluster.established,
      ledger,
    )
    foundInLog = verified.foundInLog
    say(`on disk: ${verified.znodes} znodes, ${verified.transactions} transactions in the longest log`)
  } catch (error) {
    ledger.violation(error instanceof Error ? (error.stack ?? error.message) : String(error))
  } finally {
    await cluster.close({ keepData: ledger.violations.length > 0 })
  }
  const { acknowledged, refused, notApplied, unknown } = ledger.counts
  say(
    `${kills} kills (leader ${killed.leader}, follower ${killed.follower}, all ${killed.all}), ` +
      `elections ${cluster.established.length}, snapshots ${cluster.counts.snapshots}, truncations ${cluster.counts.truncations}, ` +
      `compactions ${cluster.counts.compactions}, sessions expired under a living client ${cluster.counts.expiredSessions}`,
  )
  say(
    `writes: acknowledged ${acknowledged} (${foundInLog} of them found in the log), unknown ${unknown}, ` +
      `not applied ${notApplied}, refused as they should ${refused}; seed ${seed}`,
  )
  if (ledger.violations.length > 0) say(`the data of the members are in ${cluster.directory}`)
  return {
    violations: ledger.violations,
    killed,
    acknowledged,
    unknown,
    elections: cluster.established.length,
    foundInLog,
  }
}
