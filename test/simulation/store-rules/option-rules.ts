/** Members with different options. The first instance leads, and has the value that is less safe. */
import { OPTIONS_KEPT_MS } from '../../../lib/host/members/member-options.ts'
import type { PeerOptions } from '../../../lib/host/options/peer-options.ts'
import { storeKeysOf } from '../../../lib/platform/auth/store-keys.ts'
import { decodeIndex } from '../../../lib/store/backup-index.ts'
import { decrypt } from '../../../lib/store/object-cipher.ts'
import { blockFromLeader } from '../fleet/store/exits/unacknowledged.ts'
import { type Instance, SECRET } from '../fleet/store/instance.ts'
import { BACKUP_MS, type StoredFleet } from '../fleet/store/stored-fleet.ts'
import { RULE, type RuleRun, type RuleTest, type RuleTests, SET_UP } from './rule-test.ts'
import type { SourceChange } from './source-mutant.ts'

const SHARED = 'lib/host/options/shared-options.ts'
const RECORDED = 'lib/fleet/store/processes/recorded-options.ts'
const MEMBERS = 'lib/host/members/member-options.ts'
const UPLOADER = 'lib/fleet/store/uploads/uploader.ts'
const LONG_MS = 70_000

async function add(fleet: StoredFleet, run: RuleRun, options: Partial<PeerOptions>): Promise<Instance> {
  const [added] = fleet.add(1, options)
  await run.until('it votes', () => added!.votes && added!.serves && added!.zk !== undefined)
  await fleet.pass(500)
  return added!
}

function backupIndex({ store }: StoredFleet): string {
  const object = decrypt('backup', store.objects.get('backup')!.data, storeKeysOf([SECRET]), [])
  return object.kind === 'intact' ? JSON.stringify(decodeIndex(object.data)) : ''
}

const KEEPS = { historyKept: { paths: ['/config'] } }

async function change(instance: Instance, ...values: string[]): Promise<void> {
  for (const value of values) await instance.zk!.set('/config', value, { upsert: true })
}

/** The history that an instance with the option gets. */
async function requireHistory(fleet: StoredFleet, run: RuleRun, expected: string): Promise<void> {
  const changes = await (await add(fleet, run, KEEPS)).zk!.history('/config')
  const found = changes
    .map(({ after }) => after?.value)
    .reverse()
    .join('')
  fleet.check(RULE, found !== expected && `the history is "${found}", and not "${expected}"`)
}

function killAll(fleet: StoredFleet): void {
  for (const each of fleet.wanted) each.kill()
}

/** The leader has no history of its own, and has started before the member that has one. */
function withOlderLeader(when: string, mutant: SourceChange): RuleTest {
  return {
    when,
    instances: 1,
    mutant: [mutant],
    async play(fleet, run) {
      const { leader } = fleet
      await change(await add(fleet, run, KEEPS), 'a', 'b')
      const answer = await leader.zk!.peer!.client().then(zk => zk.history('/config').catch(({ code }) => code))
      fleet.check(RULE, answer !== 'UNIMPLEMENTED' && 'a member without the option answers')
      await fleet.pass(1000)
      killAll(fleet)
      await change(await add(fleet, run, {}), 'c')
      await requireHistory(fleet, run, 'abc')
      await fleet.stop(fleet.wanted)
      await requireHistory(fleet, run, 'abc')
    },
  }
}

/** The first instance. Its base has a history, and is so large that only changes follow it. */
async function withBase(fleet: StoredFleet, run: RuleRun, options: Partial<PeerOptions>): Promise<Instance> {
  const keeper = await add(fleet, run, options)
  await change(keeper, 'a')
  await keeper.zk!.create('/large', Buffer.from(fleet.random.bytes(30_000)).toString('hex'))
  await fleet.pass(2 * BACKUP_MS)
  return keeper
}

export const optionRules = {
  'A39: the store has the history while any member keeps one': [
    withOlderLeader('a leader records it for others', {
      file: MEMBERS,
      from: 'if (kept !== undefined &&',
      to: 'if (false &&',
    }),
    withOlderLeader('a restore keeps it', {
      file: 'lib/fleet/store/restoration.ts',
      from: 'if (kept !== undefined)',
      to: 'if (false)',
    }),
    {
      when: 'a new member keeps it before it has heard of the option',
      instances: 0,
      mutant: [
        { file: 'lib/fleet/open-joining.ts', from: 'store?.recordedHistory', to: 'undefined' },
        { file: MEMBERS, from: 'options: this.#own, history }', to: 'options: this.#own }' },
      ],
      async play(fleet, run) {
        await change(await add(fleet, run, KEEPS), 'a', 'b')
        killAll(fleet)
        const restored = await add(fleet, run, {})
        const last = await add(fleet, run, {})
        await restored.stop()
        await change(last, 'c')
        await requireHistory(fleet, run, 'abc')
      },
    },
    {
      when: 'a leader with a disk and without the option',
      instances: 0,
      setting: { hasDisks: true },
      mutant: [
        { file: 'lib/testing/virtual/virtual-peer.ts', from: 'ForOthers: store !== undefined', to: 'ForOthers: false' },
      ],
      async play(fleet, run) {
        const keeper = await withBase(fleet, run, KEEPS)
        const other = await add(fleet, run, {})
        await keeper.zk!.leave()
        await keeper.stop()
        await change(other, 'b', 'c')
        await fleet.pass(BACKUP_MS)
        killAll(fleet)
        await requireHistory(fleet, run, 'abc')
      },
    },
    {
      when: 'a leader in memory with other paths',
      instances: 0,
      mutant: [{ file: 'lib/storage/znode-history.ts', from: '...own.paths, ...paths', to: '...own.paths' }],
      async play(fleet, run) {
        await add(fleet, run, { historyKept: { paths: ['/flags'] } })
        await fleet.pass(2 * BACKUP_MS)
        await change(await add(fleet, run, KEEPS), 'a', 'b')
        killAll(fleet)
        await requireHistory(fleet, run, 'ab')
      },
    },
    {
      when: 'a leader with a disk and other paths',
      instances: 0,
      setting: { hasDisks: true },
      mutant: [{ file: 'lib/storage/znode-history.ts', from: '...own.paths, ...paths', to: '...own.paths' }],
      async play(fleet, run) {
        await add(fleet, run, { historyKept: { paths: ['/flags'] } })
        await change(await add(fleet, run, KEEPS), 'a', 'b')
        await fleet.pass(2 * BACKUP_MS)
        killAll(fleet)
        await requireHistory(fleet, run, 'ab')
      },
    },
    {
      when: 'a standby records it for another standby, and deletes it after that one has left',
      instances: 4,
      mutant: [{ file: MEMBERS, from: 'if (isNews)', to: 'if (false)' }],
      async play(fleet, run) {
        const others = [...fleet.wanted]
        const [keeper] = fleet.add(1, KEEPS)
        await run.until('it serves', () => keeper!.zk?.health().ok === true)
        await change(keeper!, 'a')
        const haveIt = async () => {
          const images = others.map(({ machine: { host } }) => host!.znodeHistory?.image(host!.core.replica.zxid, 1e6))
          return (await Promise.all(images)).filter(image => image?.pieces.length).length
        }
        await fleet.pass(100)
        fleet.check(RULE, (await haveIt()) < others.length && 'a member lacks the history')
        await keeper!.stop()
        await fleet.pass(OPTIONS_KEPT_MS + 5000)
        fleet.check(RULE, (await haveIt()) > 0 && 'a member still has the history')
      },
    },
    {
      when: 'a standby that stops last has the changes from before the next write of the record',
      instances: 4,
      mutant: [{ file: MEMBERS, from: "'leading' ? this.#kept", to: "'leading' ? this.#recorded" }],
      async play(fleet, run) {
        const [standby] = fleet.standbys
        fleet.failStore(() => ({ effectMs: 25, answerMs: 50 }))
        const [keeper] = fleet.add(1, KEEPS)
        await fleet.ends(() => keeper!.zk === undefined && 'it has no client', 10_000, 1)
        await change(keeper!, 'a', 'b')
        for (const each of [...fleet.wanted.filter(each => each !== standby), standby!]) {
          await fleet.pass(1000)
          await each.stop()
        }
        await requireHistory(fleet, run, 'ab')
      },
    },
    {
      when: 'a new leader tells a standby that its predecessor has not reached',
      instances: 4,
      mutant: [{ file: MEMBERS, from: 'return this.#tellHistory()', to: 'return' }],
      async play(fleet, run) {
        const [{ leader }, standby] = [fleet, fleet.standbys[0]!]
        blockFromLeader(fleet, [standby])
        const [keeper] = fleet.add(1, KEEPS)
        await run.until('it has a client', () => keeper!.zk !== undefined)
        await change(keeper!, 'a')
        leader.kill()
        await change(keeper!, 'b')
        const { host } = standby.machine
        await run.until('the standby has both', () => host!.core.replica.tree.get('/config')?.version === 1)
        const { pieces = [] } = (await host!.znodeHistory?.image(host!.core.replica.zxid, 1e6)) ?? {}
        const count = pieces.reduce((sum, { changes }) => sum + changes, 0)
        fleet.check(RULE, count !== 2 && `the history of the standby has ${count} changes`)
      },
    },
    {
      when: 'and no longer for a path that all have dropped',
      instances: 0,
      mutant: [{ file: UPLOADER, from: '&& this.#storedCoverage !== undefined', to: '' }],
      async play(fleet, run) {
        const keeper = await withBase(fleet, run, KEEPS)
        const other = await add(fleet, run, { historyKept: { paths: ['/flags'] } })
        await keeper.stop()
        await fleet.pass(OPTIONS_KEPT_MS + 5000)
        await change(other, 'b')
        killAll(fleet)
        await requireHistory(fleet, run, '')
      },
    },
    {
      when: 'and a minute longer, after which a base deletes it',
      instances: 0,
      mutant: [{ file: UPLOADER, from: 'this.#context.host.znodeHistory === undefined &&', to: 'false &&' }],
      async play(fleet, run) {
        const keeper = await withBase(fleet, run, KEEPS)
        await add(fleet, run, {})
        await keeper.stop()
        await fleet.pass(OPTIONS_KEPT_MS + 10_000)
        killAll(fleet)
        await requireHistory(fleet, run, '')
      },
    },
    {
      when: 'and not after the last stop',
      instances: 0,
      mutant: [{ file: UPLOADER, from: '&& host.hasStopped &&', to: '&& false &&' }],
      async play(fleet, run) {
        await change(await add(fleet, run, KEEPS), 'a', 'b')
        await fleet.stop(fleet.wanted)
        const other = await add(fleet, run, {})
        await change(other, 'c')
        await other.stop()
        await requireHistory(fleet, run, '')
      },
    },
  ],

  'A39: the safe value of an option holds whichever member leads': [
    {
      when: 'the longest session timeout, before that member opens',
      instances: 1,
      mutant: [{ file: 'lib/fleet/store/registration.ts', from: 'facts.sessionMs ?? 0', to: '0' }],
      async play(fleet, run) {
        const { leader } = fleet
        run.delayWrites()
        const [other] = fleet.add(1, { sessionTimeoutMaxMs: LONG_MS })
        await run.until('it opens', () => other!.machine.host !== undefined)
        fleet.check(RULE, run.record.sessionMs < LONG_MS && 'the record has the limit of the leader')
        other!.freeze()
        leader.kill()
        await fleet.wait(RULE, fleet.add(1), LONG_MS)
      },
    },
    {
      when: 'a long session of a member that states no options',
      instances: 1,
      mutant: [{ file: RECORDED, from: 'Math.max(sessionMs, timeoutMs)', to: 'sessionMs' }],
      async play(fleet, run) {
        fleet.leader.machine.host!.memberOptions.received = () => {}
        const other = await add(fleet, run, { sessionTimeoutMaxMs: LONG_MS })
        run.write({ sessionMs: 40_000 })
        await other.zk!.peer!.client({ sessionTimeoutMs: LONG_MS })
        await fleet.until(RULE, () => run.record.sessionMs < LONG_MS && 'the record lacks its timeout', 3000)
      },
    },
    {
      when: 'the shortest storeBackupMs',
      instances: 0,
      setting: { durable: false },
      mutant: [{ file: SHARED, from: "shortest('storeBackupMs')", to: "numbers('storeBackupMs')[0]" }],
      async play(fleet, run) {
        await add(fleet, run, { storeBackupMs: 600_000 })
        const other = await add(fleet, run, { storeBackupMs: 1000 })
        for (let count = 0; count < 3; count++) {
          const before = backupIndex(fleet)
          await fleet.application.write(other.machine)
          await fleet.until(RULE, () => backupIndex(fleet) === before && 'the store lacks a write', 1000)
        }
      },
    },
    {
      when: 'storeCopies, also through a restore, until no member wants them',
      instances: 0,
      mutant: [{ file: RECORDED, from: '|| inherited?.keepsCopies', to: '' }],
      async play(fleet, run) {
        const hasCopies = () => backupIndex(fleet).includes('keptAt')
        await add(fleet, run, { storeCopies: false })
        await fleet.application.write((await add(fleet, run, {})).machine)
        await fleet.until(SET_UP, () => !hasCopies() && 'the leader makes no copy', 10_000)
        for (const each of fleet.wanted) each.kill()
        await add(fleet, run, { storeCopies: false })
        await run.never('the copies are deleted', () => !hasCopies(), 50_000)
        await run.until('the copies are deleted', () => !hasCopies())
      },
    },
    {
      when: 'the longest wait for a voter with a disk',
      instances: 1,
      setting: { hasDisks: true },
      mutant: [{ file: 'lib/fleet/store/ended-voters.ts', from: 'record.replaceAfterMs ?? 0', to: '0' }],
      async play(fleet) {
        fleet.leader.kill()
        await fleet.wait(RULE, fleet.add(1, { autopilot: { replaceAfterMs: 1000 } }), 10_000)
      },
    },
    {
      when: 'containerNeverUsedMs, for a minute after that member has gone',
      instances: 0,
      mutant: [
        { file: 'lib/host/members/member-options.ts', from: 'this.#clock, OPTIONS_KEPT_MS', to: 'this.#clock, 1' },
      ],
      async play(fleet, run) {
        const leader = await add(fleet, run, { containerNeverUsedMs: 1000, containerCheckIntervalMs: 1000 })
        const other = await add(fleet, run, {})
        const isDeleted = () => !leader.machine.host!.core.replica.tree.get('/unused')
        await leader.zk!.create('/unused', undefined, { container: true })
        for (const each of fleet.wanted) await fleet.reports(SET_UP, each, 'options-differ', 0)
        await other.stop()
        await run.never('the container is deleted', isDeleted, 50_000)
        fleet.check(SET_UP, leader.reports('options-differ') && 'the warning stays')
        await run.until('the container is deleted', isDeleted)
      },
    },
  ],
} satisfies RuleTests
