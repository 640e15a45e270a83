/** The sessions of a process end with the proof of its end, and with nothing else. */
import { openClient } from '../../../../../lib/client/client.ts'
import { clientAccess } from '../../../../../lib/host/peer.ts'
import type { Instance } from '../instance.ts'
import type { Story } from '../store-run.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { REPORTED_AFTER_MS } from '../virtual-store.ts'

const ROW = 'S16'
const FREE_MS = 1000
/** A session of 10 s lasts at least this long after the last sign of its process. */
const KEPT_MS = 8000

async function begin(fleet: StoredFleet, count: number, options: Instance['options'] = {}): Promise<void> {
  fleet.add(count, options)
  await fleet.settle(ROW)
  fleet.application.isIdle = true
}

/** The holder takes a lock, and another instance waits for it. */
async function contend(fleet: StoredFleet, holder: Instance) {
  const path = `/contended-${fleet.time.now()}`
  const waiter = [fleet.leader, ...fleet.wanted].find(each => each !== holder)!
  let hasPassed = false
  await fleet.application.hold(holder.zk!, path, `${holder}`, holder.running!.mainThread)
  fleet.application
    .hold(waiter.zk!, path, `${waiter}`, waiter.running!.mainThread)
    .then(() => (hasPassed = true), fleet.verdict.fail)
  await fleet.pass(200)
  const passesWithin = (ms: number) => fleet.until(ROW, () => !hasPassed && `${holder} keeps its lock for ${ms} ms`, ms)
  const lastsForTimeout = async () => {
    await fleet.never(ROW, () => hasPassed && `the lock of ${holder} passes on before its timeout`, KEPT_MS)
    await passesWithin(KEPT_MS)
  }
  return { passesWithin, lastsForTimeout }
}

const listed = (fleet: StoredFleet) => fleet.leader?.machine.host?.core.status.appliedList.members.length

const killed = (['locks', 'kubelet'] as const).map<Story>(proof => ({
  name: `S16: a killed standby, follower, leader and one of two are gone 1 s after the proof "${proof}"`,
  setting: { proof },
  async play(fleet) {
    await begin(fleet, 5)
    for (const choose of [
      () => fleet.standbys[0]!,
      () => fleet.followers[0]!,
      () => fleet.leader,
      () => fleet.leader,
    ]) {
      const holder = choose()
      const lock = await contend(fleet, holder)
      holder.kill()
      await lock.passesWithin(FREE_MS + (proof === 'kubelet' ? REPORTED_AFTER_MS : 0))
      await fleet.until(ROW, () => listed(fleet) !== fleet.wanted.length && `${holder} is still listed`, FREE_MS)
      await fleet.pass(1000)
    }
    fleet.areUndisturbed(ROW, fleet.wanted)
    fleet.hasHadEnsembles(ROW, 1)
  },
}))

const withoutProof: Record<string, (holder: Instance, fleet: StoredFleet) => void> = {
  freezes: holder => holder.freeze(),
  'is cut off by a firewall': (holder, fleet) => fleet.cut('refusing', [holder]),
  'is cut off in a missing pod': (holder, fleet) => {
    fleet.store.deleteByForce(holder.machine)
    fleet.cut('refusing', [holder])
  },
  "computes while its peer's thread dies": holder => {
    holder.block()
    holder.machine.crash(false)
  },
}

const unproven = Object.entries(withoutProof).map<Story>(([what, strike]) => ({
  name: `S16: without a proof, a holder that ${what} keeps its timeout`,
  setting: { proof: what.includes('pod') ? 'kubelet' : 'locks', storeLeaseMs: 20_000 },
  async play(fleet) {
    await begin(fleet, 3)
    const holder = fleet.followers[0]!
    const lock = await contend(fleet, holder)
    strike(holder, fleet)
    await lock.lastsForTimeout()
  },
}))

export const endedProcesses: Story[] = [
  ...killed,
  ...unproven,
  {
    name: 'S16: a killed member with a disk loses its locks, also if its links stay open, and remains listed',
    setting: { hasDisks: true },
    async play(fleet) {
      await begin(fleet, 3)
      const holder = fleet.followers[0]!
      const lock = await contend(fleet, holder)
      holder.kill(true)
      await lock.passesWithin(3000)
      await fleet.never(ROW, () => listed(fleet) !== 3 && `${holder} is removed`, 3000)
    },
  },
  {
    name: 'S16: a script beside a killed instance keeps its timeout',
    async play(fleet) {
      await begin(fleet, 2)
      const service = fleet.followers[0]!
      const channel = clientAccess.get(service.zk!.peer as never)!.channel(false)
      const script = await openClient(channel, {}, fleet.random)
      await script.create('/held', Uint8Array.of(1), { ephemeral: true })
      const { tree } = fleet.leader.machine.host!.core.replica
      // A follower answers a write before the leader has applied it.
      await fleet.until(ROW, () => !tree.get('/held') && 'the leader lacks its znode', FREE_MS)
      service.kill()
      await fleet.never(ROW, () => !tree.get('/held') && 'its session ends before its timeout', KEPT_MS)
      await fleet.until(ROW, () => tree.get('/held') && 'its session does not end', KEPT_MS)
    },
  },
  {
    name: 'S16: with keepSessionTimeout, locks outlast a kill and a restart, and a restore waits for them',
    setting: { hasDisks: true },
    async play(fleet) {
      await begin(fleet, 1, { dataDir: ':memory:' })
      fleet.application.isIdle = false
      await begin(fleet, 1, { keepSessionTimeout: true })
      const holder = fleet.followers[0]!
      const lock = await contend(fleet, holder)
      holder.kill()
      holder.start()
      await lock.lastsForTimeout()
      await holder.stop()
      fleet.leader.kill()
      await fleet.wait(ROW, fleet.add(1), KEPT_MS)
    },
  },
]
