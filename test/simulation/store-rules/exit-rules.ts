/** Writes that followers with disks answer before their commit, and the upload of an exit that keeps them. */
import type { Client } from '../../../lib/client/client.ts'
import type { PeerOptions } from '../../../lib/host/options/peer-options.ts'
import { json, op } from '../../../lib/index.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { hasVolatileVoter } from '../../../lib/model/members/ensemble-config.ts'
import { isAfter, sameZxid, type Zxid } from '../../../lib/model/zxid.ts'
import { storeKeysOf } from '../../../lib/platform/auth/store-keys.ts'
import { historyLimits } from '../../../lib/storage/znode-history.ts'
import { decodeIndex, encodeIndex, INDEX, type Index, lastZxidOf, layersOf } from '../../../lib/store/backup-index.ts'
import { decrypt, encrypt } from '../../../lib/store/object-cipher.ts'
import { answeredEarly, blockFromLeader, type Call, propose } from '../fleet/store/exits/unacknowledged.ts'
import { type Instance, SECRET } from '../fleet/store/instance.ts'
import { BACKUP_MS, type StoredFleet } from '../fleet/store/stored-fleet.ts'
import { RULE, type RuleRun, type RuleTest, type RuleTests, SET_UP, statusOf } from './rule-test.ts'
import type { SourceChange } from './source-mutant.ts'

const EXIT = 'lib/core/exit-upload.ts'
const REPORTS = 'lib/core/tree-reports.ts'
const LATE = 'lib/core/pipeline/leader/late-writes.ts'
const BACKUPS = 'lib/store/stored-backups.ts'
const KEYS = storeKeysOf([SECRET])
const historyKept = { paths: ['/config'] }
const ON_DISKS = { hasDisks: true }
const WITH_HISTORY = { hasDisks: true, historyKept }

function indexIn({ store }: StoredFleet): Index {
  const object = decrypt(INDEX, store.objects.get(INDEX)!.data, KEYS, [])
  if (object.kind !== 'intact') throw new Error(`the index is ${object.kind}`)
  return decodeIndex(object.data)
}

const storedIn = (fleet: StoredFleet): Zxid => lastZxidOf(indexIn(fleet).latest!)

/** All instances exit at once, and their disks are lost. Resolves with the client of the one that restores the fleet. */
async function exitAll(fleet: StoredFleet, run: RuleRun, options?: Partial<PeerOptions>): Promise<Client<unknown>> {
  await Promise.all(fleet.wanted.map(each => each.exit()))
  const [next] = fleet.add(1, options)
  await run.until('the next instance serves', () => next!.serves && next!.zk !== undefined)
  return next!.zk!
}

async function requireKept(fleet: StoredFleet, zk: Client<unknown>, ...paths: string[]): Promise<void> {
  for (const path of paths) fleet.check(RULE, !(await zk.exists(path)) && `the restore lacks ${path}`)
}

const creates =
  ({ zk }: Instance, path: string): Call =>
  () =>
    zk!.create(path)

/** A write that only its follower has committed. */
async function answeredWrite(fleet: StoredFleet, path: string): Promise<void> {
  const [isAnswered] = await answeredEarly(fleet, creates(fleet.followers[0]!, path))
  fleet.check(SET_UP, !isAnswered && 'the write has got no answer')
}

/** The leader's disk is behind and a checkpoint is due, so it does not apply the change that the followers commit. */
function behindCheckpoint(when: string, mutant: SourceChange): RuleTest {
  return {
    when,
    instances: 3,
    setting: WITH_HISTORY,
    mutant: [mutant],
    async play(fleet, run) {
      const [{ leader }, { zk }] = [fleet, fleet.followers[0]!]
      leader.machine.disk.stall(200)
      await zk!.create('/config', 'a')
      leader.machine.host!.push({ kind: 'checkpointDue' })
      await zk!.set('/config', 'b')
      fleet.check(SET_UP, !isAfter(statusOf(leader).committed, statusOf(leader).applied) && 'it has applied all')
      const restored = await exitAll(fleet, run, { historyKept })
      const values = (await restored.history('/config')).map(({ after }) => after?.value)
      fleet.check(RULE, `${values}` !== 'b,a' && `the restored history is ${values}`)
    },
  }
}

/** Between two writes at the other follower, a client of the first one changes a znode of the history. */
function holdsBack(when: string, mutant: SourceChange, change: (zk: Client<unknown>) => Promise<unknown>): RuleTest {
  return {
    when,
    instances: 3,
    setting: WITH_HISTORY,
    mutant: [mutant],
    async play(fleet) {
      const [one, other] = fleet.followers as [Instance, Instance]
      const zk = await one.machine.client({ codec: json })
      await zk.create('/config/member', 1, { parents: true, ephemeral: true })
      await fleet.pass(100)
      const answers = await answeredEarly(fleet, creates(other, '/before'), () => change(zk), creates(other, '/after'))
      fleet.check(RULE, `${answers}` !== 'true,false,false' && `the early answers are ${answers}`)
    },
  }
}

/** The leader exits with a write that no follower has got, when the next copies are due. The others go on. */
function failedWrite(when: string, layer: 'inline' | 'part' | 'base', mutant: SourceChange): RuleTest {
  return {
    when,
    instances: 3,
    setting: ON_DISKS,
    mutant: [mutant],
    async play(fleet, run) {
      const { leader, followers, store } = fleet
      await fleet.pass(2 * BACKUP_MS)
      blockFromLeader(fleet, followers)
      const value = Buffer.from(fleet.random.bytes(layer === 'part' ? 10_000 : 10)).toString('hex')
      await propose(fleet, () => leader.zk!.create('/failed', value))
      await fleet.pass(20)
      const failed = statusOf(leader).logged
      // A backup that lacks a part takes no changes.
      if (layer === 'base') store.objects.delete(`backup-${indexIn(fleet).latest!.id}-0`)
      for (const each of followers) each.freeze()
      await leader.exit()
      const { latest, ...index } = indexIn(fleet)
      const found = latest!.inline ? 'inline' : latest!.changes?.length ? 'part' : 'base'
      fleet.check(
        SET_UP,
        (!sameZxid(storedIn(fleet), failed) || found !== layer) && `the exit has uploaded no ${layer}`,
      )
      const data = encrypt(INDEX, encodeIndex({ ...index, latest, hourly: [], daily: [] }), KEYS)
      store.objects.set(INDEX, { data, version: 'without copies' })
      for (const each of followers) each.resume()
      for (const path of ['/first', '/second']) {
        await followers[0]!.zk!.create(path)
        await fleet.pass(BACKUP_MS)
        const { latest, hourly = [], daily = [] } = indexIn(fleet)
        const hasIt = [latest!, ...hourly, ...daily].flatMap(layersOf).some(({ zxid }) => sameZxid(zxid, failed))
        fleet.check(RULE, hasIt && 'the latest backup or a copy has the write')
      }
      fleet.check(RULE, !indexIn(fleet).daily?.length && 'the leader makes no more copies')
      const restored = await exitAll(fleet, run)
      await requireKept(fleet, restored, '/first', '/second')
      fleet.check(RULE, (await restored.exists('/failed')) && 'the restore has the write')
    },
  }
}

export const exitRules = {
  'Z35: if all voters have disks, a follower answers a write before its commit': [
    {
      when: 'also beside a history',
      instances: 3,
      setting: WITH_HISTORY,
      mutant: [{ file: LATE, from: '(durable || !hasVolatileVoter(members.list))', to: 'false' }],
      async play(fleet) {
        const [one, other] = fleet.followers as [Instance, Instance]
        const zk = await other.machine.client({ durable: false })
        const answers = await answeredEarly(fleet, creates(one, '/configured'), () => zk.create('/other'))
        fleet.check(RULE, answers.includes(false) && `the early answers are ${answers}`)
      },
    },
    {
      when: 'but not while a vote moves to memory',
      instances: 2,
      setting: ON_DISKS,
      mutant: [
        { file: 'lib/core/zab/early-commit.ts', from: 'this.isPaused ||', to: '' },
        { file: LATE, from: '!members.isChanging && (durable || !hasVolatileVoter(members.list))', to: 'true' },
      ],
      async play(fleet) {
        const [{ leader }, follower] = [fleet, fleet.followers[0]!]
        const zk = await follower.machine.client({ durable: false })
        fleet.add(1, { dataDir: ':memory:' })
        const problem = () => !hasVolatileVoter(statusOf(leader).list) && 'the leader proposes no such list'
        await new Promise<void>(resolve => leader.machine.host!.onChange(() => problem() || resolve()))
        const [isAnswered] = await answeredEarly(fleet, () => zk.create('/moving'))
        fleet.check(SET_UP, hasVolatileVoter(statusOf(leader).appliedList) && 'the list is committed')
        fleet.check(RULE, isAnswered && 'the write is answered')
      },
    },
  ],

  'Z36: no follower commits a change of the history early, or a later txn': [
    holdsBack('a set', { file: EXIT, from: 'this.#parts.reports.isInHistory(txn)', to: 'false' }, zk =>
      zk.set('/config', 2),
    ),
    holdsBack('a multi', { file: REPORTS, from: 'txn.steps.some(step', to: 'txn.steps.every(step' }, zk =>
      zk.multi([op.create('/elsewhere'), op.create('/config/new')]),
    ),
    holdsBack('the end of a session', { file: REPORTS, from: '({ path }) => this.#keeps(path)', to: '() => 0' }, zk =>
      zk.close(),
    ),
    holdsBack(
      'but an earlier one',
      { file: 'lib/core/zab/early-commit.ts', from: 'earlier(held.previous, log.durable)', to: 'log.committed' },
      zk => zk.create('/config/new'),
    ),
    holdsBack('a set beside a lease', { file: EXIT, from: 'txn.steps.every(step', to: 'txn.steps.some(step' }, zk =>
      zk.multi([op.delete('/config/member'), op.set('/config', 2)]),
    ),
  ],

  'A44: the upload of an exit has all that a follower may have answered': [
    {
      when: 'also a late txn before the write',
      instances: 3,
      setting: ON_DISKS,
      mutant: [{ file: 'lib/fleet/store/last-backup.ts', from: 'host.applyForExit()', to: '{}' }],
      async play(fleet, run) {
        const [one, other] = fleet.followers as [Instance, Instance]
        const answers = await answeredEarly(fleet, () => one.machine.client({}), creates(other, '/last'))
        fleet.check(SET_UP, `${answers}` !== 'false,true' && `the early answers are ${answers}`)
        await requireKept(fleet, await exitAll(fleet, run), '/last')
      },
    },
    {
      when: 'after the leader has stepped down',
      instances: 2,
      setting: ON_DISKS,
      mutant: [{ file: 'lib/core/roles.ts', from: 'this.#ackedBefore = this.acked', to: '' }],
      async play(fleet, run) {
        const [{ leader }, follower] = [fleet, fleet.followers[0]!]
        await answeredWrite(fleet, '/last')
        follower.kill()
        await fleet.ends(() => leader.leads && 'it leads', 30_000, 0.5)
        fleet.check(SET_UP, !isAfter(statusOf(leader).logged, statusOf(leader).committed) && 'it has committed all')
        await requireKept(fleet, await exitAll(fleet, run), '/last')
      },
    },
    behindCheckpoint('a commit that the leader has not applied', {
      file: EXIT,
      from: 'later(log.committed, acked)',
      to: 'acked',
    }),
    behindCheckpoint('and its history', {
      file: 'lib/host/peer-host.ts',
      from: 'this.parts.znodeHistory?.add(replaced)',
      to: '',
    }),
    {
      when: 'and the history of a lease below a kept path',
      instances: 3,
      setting: WITH_HISTORY,
      mutant: [{ file: EXIT, from: 'touched !== undefined', to: 'touched && !isAfter(proposal.zxid, log.committed)' }],
      async play(fleet, run) {
        const { zk } = fleet.followers[0]!
        await zk!.create('/config/former', 1, { parents: true, ephemeral: true })
        const [isAnswered] = await answeredEarly(fleet, () => zk!.create('/config/lease', 1, { ephemeral: true }))
        fleet.check(SET_UP, !isAnswered && 'the write has got no answer')
        const restored = await exitAll(fleet, run, { historyKept })
        const kinds = (await restored.history('/config/lease')).map(({ kind }) => kind)
        fleet.check(RULE, `${kinds}` !== 'deleted,created' && `the restored history is ${kinds}`)
      },
    },
    {
      when: 'but only commits, if a voter is in memory',
      instances: 3,
      mutant: [{ file: EXIT, from: 'this.#isOnDisks ? later', to: 'true ? later' }],
      async play(fleet) {
        const { leader } = fleet
        await answeredEarly(fleet, creates(leader, '/unanswered'))
        const { committed } = statusOf(leader)
        fleet.check(SET_UP, !isAfter(leader.machine.host!.core.acked!, committed) && 'it has acknowledged nothing')
        await Promise.all(fleet.wanted.map(each => each.exit()))
        fleet.check(RULE, isAfter(storedIn(fleet), committed) && 'the store is ahead of the commit')
      },
    },
  ],

  'A45: a history that begins after an acknowledgement begins after that write': [
    {
      instances: 3,
      setting: ON_DISKS,
      mutant: [{ file: 'lib/host/feeds/znode-history.ts', from: 'later(replica().zxid, acked)', to: 'replica().zxid' }],
      async play(fleet, run) {
        const [{ leader }, { zk }] = [fleet, fleet.followers[0]!]
        await zk!.create('/config', 'a')
        let zxid = 0n
        await answeredEarly(fleet, async () => (zxid = (await zk!.set('/config', 'b')).mzxid))
        fleet.check(SET_UP, zxid === 0n && 'the write has got no answer')
        // A standby has restarted with the option.
        const options = { historyKept: JSON.stringify(historyLimits(historyKept)) }
        leader.machine.host!.memberOptions.received({ peer: 9 as PeerId, open: true }, options)
        const restored = await exitAll(fleet, run, { historyKept })
        const valueAt = (at: bigint) =>
          restored.getAt('/config', at).then(
            state => state?.value,
            ({ code }) => code,
          )
        const found = `${await valueAt(zxid - 1n)} and ${await valueAt(zxid)}`
        fleet.check(RULE, found !== 'HISTORY_PURGED and b' && `the states before and after the write are ${found}`)
      },
    },
  ],

  'A46: the next leader replaces an upload that was never committed, and makes no copy of it': [
    failedWrite('inline changes', 'inline', { file: BACKUPS, from: '{ ...inline, isUncommitted }', to: 'inline' }),
    failedWrite('uploaded changes', 'part', { file: BACKUPS, from: 'isUncommitted: changes.isUncommitted', to: '' }),
    failedWrite('a base', 'base', {
      file: BACKUPS,
      from: '...base, bootstrapId, isUncommitted',
      to: '...base, bootstrapId',
    }),
    failedWrite('no later layer follows it', 'part', {
      file: 'lib/fleet/store/uploads/changed-paths.ts',
      from: 'this.replica.hasApplied(after)',
      to: 'true',
    }),
  ],
} satisfies RuleTests
