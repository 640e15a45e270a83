/** The steps between the faults of a test: wait for all members, wait for progress, check the quiet ensemble. */
import { setTimeout as pause } from 'node:timers/promises'
import { until } from '../../support/until.ts'
import { WAIT_MS } from '../harness/member-process.ts'
import type { Cluster } from './cluster.ts'
import type { Ledger } from './ledger.ts'
import type { Mutant } from './mutants.ts'

export function startMissing(cluster: Cluster, mutant: Mutant | undefined): void {
  for (const member of cluster.ids) if (!cluster.running.includes(member)) cluster.start(member, mutant)
}

/** Resolves when writes are acknowledged again. */
export async function progress(cluster: Cluster, ledger: Ledger): Promise<void> {
  ledger.progress()
  let since = 0
  const again = () => {
    since += ledger.progress()
    return since >= 50 || ledger.violations.length > 0
  }
  await until(`acknowledged write with members ${cluster.running.join(', ')} running`, again, WAIT_MS)
}

/**
 * Pauses the writers and waits until all replicas are at one zxid and have logged it, and only live sessions have
 * ephemerals. Then checks:
 * - All digests are equal.
 * - Every acknowledged ephemeral of a live session exists.
 * - Every stream shows what its replica holds.
 *
 * The writers stay paused.
 */
export async function checkLive(cluster: Cluster, ledger: Ledger): Promise<{ zxid: bigint; digest: bigint }> {
  await until(
    'whole ensemble',
    () => cluster.leader !== undefined && cluster.running.length === cluster.ids.length,
    WAIT_MS,
  )
  const sessions = await cluster.pause()
  const giveUpAt = performance.now() + WAIT_MS
  for (;;) {
    const states = await cluster.states()
    const [first] = states
    const settled =
      states.every(({ zxid, isLogged }) => zxid === first!.zxid && isLogged) &&
      states.every(({ ephemerals }) => ephemerals.every(({ owner }) => sessions.has(owner))) &&
      states.every(({ unseen }) => unseen.length === 0)
    if (!settled) {
      if (performance.now() > giveUpAt) {
        const zxids = states.map(({ zxid }) => zxid.toString(16)).join(', ')
        const orphans = states.flatMap(({ ephemerals }) => ephemerals.filter(({ owner }) => !sessions.has(owner)))
        ledger.violation(
          `replicas stay at ${zxids}; ephemerals of dead sessions: ${orphans.map(({ path }) => path).join(', ')}; ` +
            `streams that do not show what their replica holds: ${states.flatMap(({ unseen }) => unseen).join(', ')}`,
        )
        return first!
      }
      await pause(100)
      continue
    }
    if (states.some(({ digest }) => digest !== first!.digest)) {
      ledger.violation(
        `at 0x${first!.zxid.toString(16)} the digests are ${states.map(({ digest }) => digest.toString(16)).join(', ')}`,
      )
    }
    const present = new Set(first!.ephemerals.map(({ path }) => path))
    for (const { session, path } of ledger.ephemerals) {
      if (sessions.has(session) && !present.has(path!)) ledger.violation(`${path} of a living session is missing`)
    }
    return first!
  }
}
