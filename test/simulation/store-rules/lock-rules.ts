/** A directory whose mounts do not share their file locks. */
import { hasUnsharedLocks } from '../../../lib/fleet/store/record.ts'
import { Lock } from '../../../lib/recipes/index.ts'
import { checkAfterStalls, SILENT_MS } from '../../../lib/store/file/life-signs.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import type { Instance } from '../fleet/store/instance.ts'
import type { StoredFleet } from '../fleet/store/stored-fleet.ts'
import { RECORD } from '../fleet/store/virtual-store.ts'
import { entryOf, RULE, type RuleRun, type RuleTest, type RuleTests } from './rule-test.ts'
import type { SourceChange } from './source-mutant.ts'

const TEST = 'lib/fleet/store/processes/lock-test.ts'

type LooksFree = (looker: VirtualPeer, owner: VirtualPeer) => boolean

/** Holds for the instances that start from now on. */
function hideLocks({ store }: StoredFleet, looksFree: LooksFree): void {
  const adapter = store.adapter.bind(store)
  const lock = store.lock.bind(store)
  const owners = new Map<string, VirtualPeer>()
  store.lock = (machine, process) => {
    const own = lock(machine, process)!
    void own.hold().then(id => owners.set(id, machine))
    return own
  }
  store.adapter = (machine, process) => {
    const inner = adapter(machine, process)
    const stateOf = async (id: string, signal: AbortSignal) => {
      const state = await inner.processes!.stateOf(id, signal)
      return machine !== owners.get(id) && looksFree(machine, owners.get(id)!) ? 'ended' : state
    }
    return { ...inner, processes: { ...inner.processes!, stateOf } }
  }
}

async function addVoter(fleet: StoredFleet, run: RuleRun): Promise<Instance> {
  const [added] = fleet.add(1)
  await run.until('it votes', () => added!.votes && added!.serves && added!.zk !== undefined)
  return added!
}

function isFoundAtJoin(when: string, looksFree: LooksFree, mutant: SourceChange): RuleTest {
  return {
    when,
    instances: 0,
    mutant: [mutant],
    async play(fleet, run) {
      hideLocks(fleet, looksFree)
      await addVoter(fleet, run)
      run.delayWrites()
      const [joining] = fleet.add(1)
      await run.until('it opens', () => joining!.machine.host !== undefined)
      fleet.check(RULE, !hasUnsharedLocks(run.record) && 'the record trusts the locks')
      for (const each of fleet.wanted) await fleet.reports(RULE, each, 'locks-unshared', 5000)
    },
  }
}

/** A second client holds it, because the checker of early expiries would report the first one before the story. */
async function keepsEphemeral(fleet: StoredFleet, run: RuleRun, holder: Instance, strike: () => void): Promise<void> {
  const zk = await holder.zk!.peer!.client()
  holder.zk = undefined
  await zk.create('/held', undefined, { ephemeral: true })
  await fleet.pass(100)
  strike()
  const hasLost = ({ machine }: Instance) => !machine.host!.core.replica.tree.get('/held')
  await run.never('the session of a running process ends early', () => fleet.wanted.some(hasLost), 7000)
}

/** The first instance has written the record, and then waits for the store's answer to this kind of call. */
function isNotReplaced(when: string, slowCall: 'write' | 'read', from: string): RuleTest {
  return {
    when,
    instances: 0,
    mutant: [{ file: TEST, from, to: 'false' }],
    async play(fleet, run) {
      hideLocks(fleet, () => true)
      const [first] = fleet.add(1)
      const hasRecord = () => fleet.store.objects.has(RECORD)
      fleet.failStore(({ kind, name }) => {
        const isSlow = kind === slowCall && name === RECORD && (kind === 'write' || hasRecord())
        return isSlow ? { effectMs: 1, answerMs: 3000 } : undefined
      }, first)
      await run.until('it writes the record', hasRecord)
      const [voter] = run.record.voters
      fleet.add(1)
      await run.never('the second instance replaces the first', () => !run.record.voters.includes(voter!), 2500)
      fleet.heal()
      await run.until('both vote', () => fleet.wanted.every(({ votes }) => votes))
    },
  }
}

/** The only instance holds a lock through a stall, in which another mount takes it for ended. */
function afterStall(when: string, mutant: SourceChange): RuleTest {
  return {
    when,
    instances: 0,
    setting: { sessionTimeoutMs: 40_000 },
    mutant: [mutant],
    async play(fleet, run) {
      const [{ store }, lock] = [fleet, fleet.store.lock.bind(fleet.store)]
      let isMarked = false
      const now = () => fleet.time.now()
      store.lock = (...given) => ({ ...lock(...given)!, ownEnd: checkAfterStalls(() => isMarked, now) })
      const holder = await addVoter(fleet, run)
      const { peer } = holder.zk!
      const lease = await new Lock(await peer!.client({ sessionTimeoutMs: 40_000 }), '/held').acquire()
      for (const marks of [false, true]) {
        holder.freeze()
        await fleet.pass(SILENT_MS)
        isMarked = marks
        holder.resume()
        fleet.check(RULE, lease.signal.aborted !== marks && `its lease is ${marks ? 'valid' : 'lost'}`)
      }
      await fleet.until(RULE, () => peer!.status.state !== 'failed' && 'its peer goes on', 1000)
    },
  }
}

export const lockRules = {
  'A10: a process that was taken for ended in a stall gives up': [
    afterStall('its leases', {
      file: 'lib/thread/thread-attachments.ts',
      from: 'this.#options.ownEnd?.isFound()',
      to: 'false',
    }),
    afterStall('its peer', {
      file: 'lib/fleet/store/member-store.ts',
      from: 'void ownEnd?.found',
      to: 'undefined?.found',
    }),
  ],

  'A38: the file locks are tested before a restore': [
    isNotReplaced('the voter has no id yet', 'write', 'answer.self.process === process'),
    isNotReplaced('the voter is opening', 'read', 'this.#mayBeOpening(answer, process, options.clock.now())'),
  ],

  'A38: the file locks are tested before a member opens': [
    isFoundAtJoin('the lock of the member looks free', (looker, owner) => looker.id > owner.id, {
      file: TEST,
      from: 'isFrom(await ask(), member) ? { failedWith: member }',
      to: 'true ? {}',
    }),
    isFoundAtJoin('the lock of the joining peer looks free', (looker, owner) => looker.id < owner.id, {
      file: TEST,
      from: 'if (answer.lockLooksFree)',
      to: 'if (false)',
    }),
  ],

  'A38: linked members test their file locks': [
    {
      instances: 0,
      mutant: [{ file: TEST, from: 'linked.has(id)', to: 'false' }],
      async play(fleet, run) {
        const isFirst = (machine: VirtualPeer) => machine === fleet.instances[0]!.machine
        hideLocks(fleet, (looker, owner) => !isFirst(looker) && !isFirst(owner))
        for (let count = 0; count < 3; count++) await addVoter(fleet, run)
        await fleet.reports(RULE, fleet.leader, 'locks-unshared', 3000)
      },
    },
  ],

  'A38: file locks that have failed their test prove nothing': [
    {
      when: 'to a later leader or a restore, until their processes are gone',
      instances: 0,
      mutant: [{ file: 'lib/fleet/store/fleet-store.ts', from: "'ended' && this.distrustsLocks", to: "'never'" }],
      async play(fleet, run) {
        let isShared = false
        hideLocks(fleet, () => !isShared)
        const holder = await addVoter(fleet, run)
        const other = await addVoter(fleet, run)
        await keepsEphemeral(fleet, run, holder, () => holder.freeze())
        for (const each of [holder, other]) each.kill()
        isShared = true
        const [next] = fleet.add(1)
        await fleet.wait(RULE, [next!], 20_000)
        const [consenting] = fleet.add(1, { recover: next!.token })
        await run.until('the token restores the fleet', () => consenting!.serves && next!.serves)
        fleet.check(RULE, hasUnsharedLocks(run.record) && 'the next ensemble distrusts sound locks')
      },
    },
    {
      when: 'to a leader that has not read the result yet',
      instances: 0,
      mutant: [
        { file: 'lib/fleet/store/ended-processes.ts', from: 'store.testsLocks && !store.isFailing', to: 'false' },
      ],
      async play(fleet, run) {
        let isShared = true
        hideLocks(fleet, () => !isShared)
        for (let count = 0; count < 3; count++) await addVoter(fleet, run)
        await fleet.pass(500)
        const holder = fleet.followers[0]!
        await keepsEphemeral(fleet, run, holder, () => {
          isShared = false
          run.write({ unsharedLocks: [entryOf(holder).process!] })
          fleet.cut('refusing', [holder])
        })
      },
    },
  ],

  'A38: a process that has ended does not fail the test of file locks': [
    {
      when: 'it ends after its first answer',
      instances: 1,
      mutant: [{ file: TEST, from: 'isFrom(await ask(), member)', to: 'true' }],
      async play(fleet, run) {
        const { leader } = fleet
        const [joining] = fleet.add(1)
        fleet.failStore(({ kind }) => {
          if (kind !== 'stateOf' || !leader.isWanted) return undefined
          fleet.time.after(500, () => leader.kill())
          return { effectMs: 600, answerMs: 610 }
        }, joining)
        await run.never('the record distrusts the locks', () => hasUnsharedLocks(run.record))
      },
    },
    {
      when: 'its next process answers',
      instances: 3,
      setting: { hasDisks: true },
      mutant: [{ file: TEST, from: 'processIn(record, incarnation!) !== process', to: 'false' }],
      async play(fleet, run) {
        const all = fleet.wanted
        for (const each of all) each.kill()
        for (const each of all) each.start()
        await run.never('the record distrusts the locks', () => hasUnsharedLocks(run.record))
      },
    },
  ],
} satisfies RuleTests
