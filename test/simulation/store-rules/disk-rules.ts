/** Rollouts that take the disks from a fleet with a store, and give them back. */
import type { PeerOptions } from '../../../lib/host/options/peer-options.ts'
import { hasVolatileVoter } from '../../../lib/model/members/ensemble-config.ts'
import type { DynamicConfig } from '../../../lib/model/members/member-list.ts'
import { isAfter, ZERO, type Zxid } from '../../../lib/model/zxid.ts'
import { NEVER_ABORTS } from '../../../lib/platform/waits.ts'
import { backupsNow } from '../fleet/store/checkers/backups-now.ts'
import type { Instance } from '../fleet/store/instance.ts'
import { limited, objects } from '../fleet/store/progress/store-faults.ts'
import type { StoredFleet } from '../fleet/store/stored-fleet.ts'
import { storeFaults } from '../fleet/store/virtual-store.ts'
import { RULE, type RuleRun, type RuleTest, type RuleTests, SET_UP, statusOf } from './rule-test.ts'
import type { SourceChange } from './source-mutant.ts'

const AUTOPILOT = 'lib/host/members/autopilot.ts'
const RULES = 'lib/host/members/rules.ts'
const SAFETY = 'lib/host/members/voter-safety.ts'
const VOTES = 'lib/host/members/disk-votes.ts'
const STOP = 'lib/host/status/safe-to-stop.ts'
const REASON = /until the store has the whole tree: \w/

/** As with `VIVARIUM_DATA_DIR`, and with `VIVARIUM_JOIN` beside it. */
const onDisk = { dataDir: '/virtual' }
function withJoin(fleet: StoredFleet): Partial<PeerOptions> {
  return { ...onDisk, join: () => fleet.wanted.map(({ address }) => address), autopilot: { stay: 'permanent' } }
}

const healthOf = ({ machine }: Instance) => machine.opened!.health()

async function serving(run: RuleRun, instances: Instance[]): Promise<Instance[]> {
  await run.until('the new instances serve', () => instances.every(({ serves }) => serves))
  return instances
}

async function beginOnDisks(fleet: StoredFleet, run: RuleRun, options: Partial<PeerOptions>): Promise<Instance[]> {
  const disks = await serving(run, fleet.add(3, options))
  await run.until('all vote', () => disks.every(({ votes }) => votes))
  await fleet.pass(5000)
  return disks
}

/** Stops each instance as soon as it is safe to. `next` gives its successor, which runs before or after that stop. */
async function roll(fleet: StoredFleet, run: RuleRun, startsFirst: boolean, next: (old: Instance) => Instance) {
  for (const old of fleet.wanted) {
    const start = () => {
      const successor = next(old)
      successor.start()
      return serving(run, [successor])
    }
    if (startsFirst) await start()
    await fleet.pass(1000)
    await fleet.until(RULE, () => healthOf(old).whyNotSafeToStop, 5000)
    await old.stop()
    await allWrite(fleet)
    await (startsFirst ? allVote(fleet, fleet.wanted) : start())
  }
  await allWrite(fleet)
  fleet.hasHadEnsembles(RULE, 1)
}

/** The applications pause for random times, so each gets a write of its own. */
function allWrite(fleet: StoredFleet): Promise<void> {
  const writes = fleet.takeWrites(RULE, fleet.wanted, 3000)
  for (const { machine } of fleet.wanted) void fleet.application.write(machine)
  return writes
}

function allVote(fleet: StoredFleet, instances: readonly Instance[]): Promise<void> {
  return fleet.until(RULE, () => instances.filter(({ votes }) => !votes).map(each => `${each} has no vote`)[0], 5000)
}

/** Resolves with the zxid that the store had when the leader proposed such a list, and with what `take` gave then. */
async function storedAtList(
  fleet: StoredFleet,
  run: RuleRun,
  matches: (list: DynamicConfig) => boolean,
  take: () => Zxid,
): Promise<{ stored: Zxid; taken: Zxid }> {
  const { leader, store } = fleet
  let found: { backups: ReturnType<typeof backupsNow>; taken: Zxid } | undefined
  leader.machine.host!.onChange(() => {
    if (found === undefined && matches(statusOf(leader).list))
      found = { backups: backupsNow({ leader, store }), taken: take() }
  })
  await run.until('the leader proposes the list', () => found !== undefined)
  return { stored: (await found!.backups.latest(NEVER_ABORTS))!.zxid, taken: found!.taken }
}

function tooLarge(when: string, mutant: SourceChange): RuleTest {
  return {
    when,
    instances: 0,
    mutant: [mutant],
    async play(fleet, run) {
      fleet.store.maxBytes = 16_384
      const disks = await beginOnDisks(fleet, run, onDisk)
      const { zk } = fleet.leader
      const large = ['/one', '/two']
      for (const path of large) await zk!.create(path, Buffer.from(fleet.random.bytes(600_000)).toString('base64'))
      await fleet.pass(10_000)
      const [successor] = await serving(run, fleet.add(1))
      await fleet.pass(500)
      for (const each of disks)
        fleet.check(
          RULE,
          !REASON.test(healthOf(each).whyNotSafeToStop ?? '') && `${each} does not say why it must stay`,
        )
      fleet.check(RULE, !REASON.test(healthOf(successor!).settling ?? '') && 'the successor lets a rollout go on')
      await fleet.followers[0]!.stop()
      await run.never('a vote moves to memory', () => successor!.votes)
      for (const path of large) await zk!.delete(path)
      await fleet.until(RULE, () => !successor!.votes && 'no vote moves, although the tree fits', 15_000)
      await fleet.until(RULE, () => healthOf(fleet.leader).whyNotSafeToStop, 1000)
    },
  }
}

export const diskRules = {
  'A47: a fleet keeps writing through a rollout from disks to memory and back': [
    {
      when: 'each instance restarts at its address',
      instances: 0,
      mutant: [{ file: SAFETY, from: 'this.storeKeepsData(voters) || ', to: '' }],
      async play(fleet, run) {
        await beginOnDisks(fleet, run, withJoin(fleet))
        fleet.application.isIdle = false
        for (const options of [{}, withJoin(fleet)]) {
          await roll(fleet, run, false, old => Object.assign(old, { options }))
          await allVote(fleet, fleet.wanted)
        }
      },
    },
    {
      when: 'each successor starts first, and the old disks return',
      instances: 0,
      mutant: [{ file: RULES, from: 'losesPermanent && !ensemble.storeKeepsData(voters)', to: 'losesPermanent' }],
      async play(fleet, run) {
        const disks = await beginOnDisks(fleet, run, withJoin(fleet))
        fleet.application.isIdle = false
        await roll(fleet, run, true, () => fleet.prepare())
        await allVote(fleet, fleet.wanted)
        fleet.application.isIdle = true
        const isListed = () => statusOf(fleet.leader).list.members.length > 3 && 'the disks stay listed'
        await fleet.until(RULE, isListed, 70_000)
        fleet.application.isIdle = false
        await roll(fleet, run, true, () => disks.find(({ isWanted }) => !isWanted)!)
        await allVote(fleet, disks)
      },
    },
    {
      when: 'a temporary disk returns beside a member in memory',
      instances: 0,
      mutant: [{ file: RULES, from: 'preferDisks, clearStandbys', to: 'clearStandbys' }],
      async play(fleet, run) {
        const disks = await beginOnDisks(fleet, run, onDisk)
        const [inMemory] = await serving(run, fleet.add(1))
        const restarted = fleet.followers[0]!
        await restarted.stop()
        await run.until('the vote moves to memory', () => inMemory!.votes)
        restarted.start()
        await serving(run, [restarted])
        await allVote(fleet, disks)
      },
    },
    {
      when: 'temporary disks run beside a member in memory',
      instances: 0,
      mutant: [{ file: SAFETY, from: ' && !voters.every(hasDisk)', to: '' }],
      async play(fleet, run) {
        await beginOnDisks(fleet, run, withJoin(fleet))
        const { followers } = fleet
        const temporary = fleet.add(2, onDisk)
        await serving(run, [...temporary, ...fleet.add(1)])
        await fleet.pass(1000)
        for (const each of followers) await each.stop()
        await run.never('temporary disks acknowledge writes alone', () => temporary.every(({ votes }) => votes))
      },
    },
    {
      when: 'an upload takes longer than a stop',
      instances: 0,
      mutant: [{ file: AUTOPILOT, from: 'upload?.isSlow', to: 'false' }],
      async play(fleet, run) {
        await beginOnDisks(fleet, run, withJoin(fleet))
        const successors = await serving(run, fleet.add(2))
        const { leader, followers } = fleet
        await fleet.pass(1000)
        fleet.failStore(limited(() => ({ effectMs: 4500, answerMs: 4510 }), { kind: 'write', object: objects.index }))
        await leader.zk!.create('/last')
        await fleet.stop(followers)
        await allWrite(fleet)
        await fleet.until(RULE, () => !successors.some(({ votes }) => votes) && 'the upload never ends', 20_000)
      },
    },
  ],

  'A48: a vote moves to memory only after the store has the whole tree': [
    {
      when: 'the last backup is behind',
      instances: 0,
      mutant: [{ file: VOTES, from: 'inMemory(after) > inMemory(before)', to: 'false' }],
      async play(fleet, run) {
        await beginOnDisks(fleet, run, withJoin(fleet))
        await serving(run, fleet.add(1))
        fleet.failStore(limited(() => ({ effectMs: 700, answerMs: 710 }), { kind: 'write', object: objects.index }))
        await fleet.leader.zk!.create('/last')
        const { applied } = statusOf(fleet.leader)
        void fleet.followers[0]!.stop()
        const { stored } = await storedAtList(fleet, run, hasVolatileVoter, () => applied)
        fleet.check(RULE, isAfter(applied, stored) && 'the store lacks a write')
      },
    },
    {
      when: 'the only voter stops amid writes',
      instances: 0,
      mutant: [{ file: VOTES, from: '|| next.some(hasDisk)', to: '|| true' }],
      async play(fleet, run) {
        const autopilot = { voters: 1, stay: 'temporary' } as const
        const disks = await serving(run, fleet.add(1, { ...onDisk, autopilot }))
        const successors = await serving(run, fleet.add(1, { autopilot }))
        const { zk, machine } = successors[0]!
        fleet.failStore(limited(() => ({ effectMs: 200, answerMs: 210 }), { kind: 'write', object: objects.index }))
        let [acknowledged, isOver] = [ZERO, false]
        const write = async () => {
          for (let count = 0; !isOver; count++) {
            await zk!.create(`/${count}`)
            acknowledged = machine.host!.core.replica.tree.get(`/${count}`)!.czxid
          }
        }
        const writing = write()
        const hasNoDisk = ({ members }: DynamicConfig) => members.every(each => each.volatile || each.standby)
        const moved = storedAtList(fleet, run, hasNoDisk, () => acknowledged)
        await fleet.stop(disks)
        const { stored, taken } = await moved
        isOver = true
        await writing
        fleet.check(SET_UP, !isAfter(taken, ZERO) && 'no write is acknowledged')
        fleet.check(RULE, isAfter(taken, stored) && 'the store lacks an acknowledged write')
        await allVote(fleet, successors)
      },
    },
    tooLarge('the tree is too large', { file: SAFETY, from: 'this.#takesTree !== false', to: 'true' }),
    {
      when: 'the store refuses the backups',
      instances: 0,
      mutant: [{ file: STOP, from: '(leader && departure?.notices.get(leader)) ?? {}', to: '{}' }],
      async play(fleet, run) {
        await beginOnDisks(fleet, run, withJoin(fleet))
        await serving(run, fleet.add(1, { service: 'another' }))
        const [first, second] = fleet.followers
        fleet.failStore(limited(storeFaults.refusing, { kind: 'write', object: objects.index }))
        await fleet.leader.zk!.create('/last')
        await fleet.pass(6000)
        // Another service in memory is no sign of a rollout.
        fleet.check(RULE, healthOf(first!).whyNotSafeToStop)
        await first!.stop()
        await fleet.leader.zk!.create('/next', undefined, { timeout: 1000 })
        await serving(run, fleet.add(1))
        await fleet.pass(500)
        const why = healthOf(second!).whyNotSafeToStop
        fleet.check(RULE, !REASON.test(why ?? '') && `a follower says ${why}`)
        fleet.heal()
        await fleet.until(RULE, () => healthOf(second!).whyNotSafeToStop, 5000)
      },
    },
  ],
} satisfies RuleTests
