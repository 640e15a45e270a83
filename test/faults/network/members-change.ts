/**
 * Grows an ensemble from three members to five. Meanwhile the lists differ, as in a change of one member at a time.
 * - Members with different lists refuse each other, and both report it.
 * - Members with the new list form no second ensemble beside the old one, even if one of them has data.
 * - The documented procedure loses nothing: stop all, change the list everywhere, start all. The new members catch up.
 *
 * As in fault-run.ts, the answers are checked, and the disks at the end.
 */
import { setTimeout as pause } from 'node:timers/promises'
import { until } from '../../support/until.ts'
import { checkAnswers } from '../crash/answers.ts'
import { Cluster, type MemberNumber } from '../crash/cluster.ts'
import { Ledger } from '../crash/ledger.ts'
import { checkLive, progress } from '../crash/settled.ts'
import { verifyDisks } from '../crash/verify.ts'
import { WAIT_MS } from '../harness/member-process.ts'
import { loopback } from '../harness/network.ts'
import { whoServes } from './cycles.ts'
import { LEADER_WITHIN_MS } from './fault-run.ts'

const PACE = { burstPauseMs: 100, sessionTimeoutMs: 3000, observe: true }
const OLD = [1, 2, 3]
const NEW = [4, 5]

export async function changeMembers(options: {
  readonly seed: number
  readonly say: (line: string) => void
}): Promise<readonly string[]> {
  const { seed, say } = options
  const ledger = new Ledger()
  const five = await loopback(5)
  let listed = 5
  const network = {
    ...five,
    get addresses() {
      return five.addresses.slice(0, listed)
    },
  }
  const cluster = new Cluster({ seed, network, pace: PACE }, ledger)
  try {
    listed = 3
    start(cluster, OLD)
    await progress(cluster, ledger)

    listed = 5
    start(cluster, NEW)
    for (const member of NEW) for (const old of OLD) await refuses(cluster, member, old)
    say('members 4 and 5 of a list of five: refused by the three, and refuse them')

    await cluster.kill(3)
    start(cluster, [3])
    for (const old of [1, 2]) {
      await refuses(cluster, 3, old)
      await refuses(cluster, old, 3)
    }
    await until(
      'link of 3 with 4 and 5',
      () => NEW.every(member => !cluster.status(3)!.linkErrors.some(each => each.startsWith(`${member}:`))),
      WAIT_MS,
    )
    // These are three of five, two of them empty. Allow enough time for an election.
    await pause(LEADER_WITHIN_MS)
    for (const member of [3, ...NEW]) {
      if (whoServes(cluster).includes(member))
        ledger.violation(`member ${member} serves with the new list while members 1 and 2 serve with the old one`)
    }
    await progress(cluster, ledger)
    checkAnswers(cluster.established, ledger)
    say('member 3 with the list of five: an ensemble with neither; members 1 and 2 go on')

    await cluster.kill(...cluster.running)
    start(cluster, [...OLD, ...NEW])
    await until('ensemble of five', () => whoServes(cluster).length === 5 || ledger.violations.length > 0, WAIT_MS)
    await progress(cluster, ledger)
    const live = await checkLive(cluster, ledger)
    await cluster.kill(...cluster.running)
    const dataDirs = cluster.ids.map(member => cluster.dataDirOf(member))
    await verifyDisks(dataDirs, live, cluster.established, ledger)
    say(
      `all stopped, all started with the list of five: five serve, ${ledger.counts.acknowledged} acknowledged writes in all`,
    )
  } catch (error) {
    ledger.violation(error instanceof Error ? (error.stack ?? error.message) : String(error))
  } finally {
    await cluster.close({ keepData: ledger.violations.length > 0 })
  }
  if (ledger.violations.length > 0) say(`the data of the members are in ${cluster.directory}`)
  return ledger.violations
}

function start(cluster: Cluster, members: readonly MemberNumber[]): void {
  for (const member of members) cluster.start(member)
}

/** Waits until `member` reports that `other` has a different list. */
function refuses(cluster: Cluster, member: MemberNumber, other: MemberNumber): Promise<void> {
  const said = () =>
    cluster.status(member)?.linkErrors.some(each => each.startsWith(`${other}: MEMBERS_MISMATCH`)) ?? false
  return until(
    () => {
      return `report of member ${member} that the list of ${other} differs (${cluster.status(member)?.linkErrors.join('; ')})`
    },
    said,
    WAIT_MS,
  )
}
