/** This release beside the real code of earlier ones. docs/operating/upgrades.md. */
import { readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import { filter, firstValueFrom } from 'rxjs'
import * as everything from '../../../lib/index.js'
import { connect, op, type Peer } from '../../../lib/index.js'
import * as recipes from '../../../lib/recipes/index.js'
import { Recorder } from '../../integration/tracing/recorder.js'
import { vivarium } from '../../support/command-line.js'
import { freePorts } from '../../support/free-ports.js'
import { addLarge, backupOf } from '../../support/peers/backups.js'
import { codeOf } from '../../support/refusal.js'
import { testFolder } from '../../support/temporary-folders.js'
import { IDS, MixedEnsemble } from './mixed-ensemble.js'
import {
  buildRelease,
  hasCommit,
  present,
  RELEASE_0_2,
  RELEASE_0_3,
  RELEASE_0_5,
  RELEASE_0_6,
  RELEASE_0_7,
  RELEASE_0_8,
  RELEASE_0_9,
  RELEASE_0_10,
  type Release,
} from './releases.js'

/** The last build with peer protocol 4. */
const PROTOCOL_4 = '29f8289b'
const RELEASE_0_1 = '0156496'

const until = (peer: Peer, holds: (status: Peer['status']) => boolean) =>
  firstValueFrom(peer.status$.pipe(filter(holds)))

async function filesIn(directory: string): Promise<string[]> {
  const names = (await readdir(directory, { recursive: true })).sort()
  return Promise.all(names.map(async name => `${name} ${(await stat(join(directory, name))).mtimeMs}`))
}

function membersOf(object: object | null): string[] {
  return object === null ? [] : [...Object.getOwnPropertyNames(object), ...membersOf(Object.getPrototypeOf(object))]
}

describe('a rolling upgrade', function () {
  this.timeout(120_000)
  const releases = new Map<string, Promise<Release>>()
  const folder = testFolder()
  let ensemble: MixedEnsemble
  beforeEach(async () => {
    ensemble = new MixedEnsemble(testFolder(), await freePorts(3))
  })
  afterEach(() => ensemble.close())

  function from(commit: string, title: string, test: (old: Release) => Promise<void>): void {
    // The gate has the former release, and the last one that a confirmed upgrade shuts out.
    const isInGate = commit === RELEASE_0_10 || title.endsWith('(B6)')
    it(`from ${commit} ${title}${isInGate ? '' : ' @long'}`, async function () {
      if (!hasCommit(commit)) {
        console.log(`      skipped: this copy of the repository does not have the commit ${commit}`)
        this.skip()
      }
      if (!releases.has(commit)) releases.set(commit, buildRelease(commit, join(folder, commit)))
      await test(await releases.get(commit)!)
    })
  }
  const startAll = (release: Release) => Promise.all(IDS.map(id => ensemble.start(id, release)))
  const linked = (id: number) => until(ensemble.peer(id), ({ members }) => members.every(each => each.connected))
  const command = (words: string, ids: readonly number[]) =>
    vivarium([...words.split(' '), '-s', ids.map(id => `127.0.0.1:${ensemble.peer(id).clientPort!.port}`).join()])
  const refusal = (id: number) => ensemble.peer(id).confirmUpgrade().catch(String)

  for (const commit of [
    RELEASE_0_10,
    RELEASE_0_9,
    RELEASE_0_8,
    RELEASE_0_7,
    RELEASE_0_6,
    RELEASE_0_5,
    RELEASE_0_3,
    RELEASE_0_2,
  ])
    from(commit, 'loses no write, and can be taken back (B5)', async old => {
      await startAll(old)
      await ensemble.roll(IDS, present)
      await ensemble.check()
      await ensemble.roll(IDS, old)
      await ensemble.check()
    })

  for (const commit of [
    RELEASE_0_10,
    RELEASE_0_9,
    RELEASE_0_8,
    RELEASE_0_7,
    RELEASE_0_6,
    RELEASE_0_5,
    RELEASE_0_3,
    RELEASE_0_2,
    RELEASE_0_1,
  ])
    from(commit, 'keeps every exported value, and every method of Client and Peer', async old => {
      expect(Object.keys({ ...everything, ...recipes, tcp: present.tcp })).to.include.members(Object.keys(old))
      const methodsOf = async ({ Peer }: Release) => {
        await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
        await using zk = await peer.client()
        return [peer, zk].flatMap((object, index) => membersOf(object).map(name => `${index} ${name}`))
      }
      expect(await methodsOf(present)).to.include.members(await methodsOf(old))
    })

  from(PROTOCOL_4, 'loses no write, names what holds it back, and can be taken back (B5)', async old => {
    await startAll(old)
    await ensemble.roll([1], present)
    await linked(1)
    expect(await refusal(1)).to.match(/UNIMPLEMENTED: .* by member 2 \(protocol 4\), member 3 \(protocol 4\)/)
    await ensemble.roll([3], present)
    await linked(1)
    const heldBackBy = [{ id: 2, protocol: 4, connected: true }]
    expect(ensemble.peer(1).status.upgrade).to.deep.equal({ protocol: 8, confirmed: false, heldBackBy })
    expect((await command('status', [2, 1, 3])).stderr).to.equal('protocol 5 is held back by member 2 (protocol 4)\n')
    expect((await command('upgrade status', [1])).code).to.equal(1)
    expect((await command('backup -', [2])).stderr).to.match(/^UNIMPLEMENTED/)
    await backupOf(ensemble.peer(1))

    await ensemble.stop(2)
    await until(ensemble.peer(1), ({ upgrade }) => !upgrade.heldBackBy[0]!.connected)
    expect(await refusal(1)).to.match(/member 2 \(no link, last protocol 4\)/)
    await ensemble.start(2, present)
    await ensemble.stop(2)
    expect(await refusal(1), 'it may come back older').to.match(/UNIMPLEMENTED/)
    await ensemble.start(2, old)
    await ensemble.roll([3, 1], old)
  })

  for (const commit of [RELEASE_0_2, PROTOCOL_4, RELEASE_0_1])
    from(commit, 'takes traced writes at an old leader and at an old client port', async old => {
      await startAll(old)
      await ensemble.roll([1], present)
      using seen = new Recorder()
      await using near = await ensemble.peer(1).client({ timeout: 60_000 })
      await using far = await connect(`127.0.0.1:${ensemble.peer(2).clientPort!.port}`, { timeout: 60_000 })
      for (const zk of [near, far])
        await zk.multi([op.check(await zk.create('/traced-', undefined, { sequential: true }))])
      expect(seen.calls.filter(({ operation }) => operation === 'multi')).to.have.length(2)
      await ensemble.check()
    })

  from(PROTOCOL_4, 'shuts the old release out once it is confirmed (B6)', async old => {
    await startAll(old)
    await ensemble.roll(IDS, present)
    await Promise.all(IDS.map(linked))
    expect((await command('upgrade confirm', [1])).code, 'without the right').to.equal(77)
    const zk = await ensemble.peer(1).client({ codec: present.text })
    await zk.setAcl('/zookeeper/config', [{ scheme: 'world', id: 'anyone', perms: 3 }])
    expect((await command('upgrade confirm', [1])).stdout).to.equal('protocol 5 is confirmed\n')
    await ensemble.check()

    await ensemble.stop(3)
    const directory = ensemble.directory(3)
    await rm(join(directory, 'tree', 'CURRENT'))
    const files = await filesIn(directory)
    expect(await ensemble.open(3, old).catch(String)).to.match(/DATA_TOO_NEW: .* start the release that wrote them/)
    expect(await filesIn(directory), 'no repair').to.deep.equal(files)

    await rm(directory, { recursive: true })
    const empty = await ensemble.open(3, old)
    await until(empty, ({ members }) => members.every(({ self, trouble = '' }) => self || /upgrade/i.test(trouble)))
    expect(empty.status.applied).to.equal(0n)
  })

  from(PROTOCOL_4, 'shuts it out of a directory that has the list from a snapshot', async old => {
    await Promise.all(IDS.map(id => ensemble.open(id, present, { logBytesKept: 1 })))
    await Promise.all(IDS.map(id => ensemble.peer(id).serving()))
    await ensemble.stop(3)
    await rm(ensemble.directory(3), { recursive: true })
    await addLarge(await ensemble.peer(1).client({ codec: present.text }), 20)
    for (const id of [1, 2]) {
      await backupOf(ensemble.peer(id))
      await ensemble.stop(id)
      await ensemble.open(id, present)
    }
    await ensemble.start(3, present)
    await ensemble.stop(3)
    expect((await vivarium(['inspect', ensemble.directory(3)])).stdout).to.match(/log: after 0x[1-9a-f]/)
    expect(await codeOf(ensemble.open(3, old))).to.equal('DATA_TOO_NEW')
  })

  from(PROTOCOL_4, 'can remove an old member that is gone for good', async old => {
    await Promise.all(IDS.map(id => ensemble.start(id, id === 1 ? old : present)))
    await ensemble.stop(1)
    for (const id of [2, 3]) await until(ensemble.peer(id), ({ members }) => !members[0]!.connected)
    await ensemble.peer(2).reconfigure({ leave: [1] })
    expect(ensemble.peer(2).status.upgrade.confirmed).to.equal(true)
  })

  from(PROTOCOL_4, 'keeps the history of znodes; a downgrade begins it anew, and no answer is wrong', async old => {
    const written: [zxid: bigint, value: string][] = []
    const known: string[][] = []
    for (const [round, release] of [old, present, old, present].entries()) {
      const kept = { historyKept: { changes: 1000 }, checkpointLogBytes: 4096 }
      await using peer = await release.Peer.open({ id: 1, dataDir: ensemble.directory(1), ...kept })
      await using zk = await peer.client({ codec: release.text })
      if (round === 0) await zk.create('/a')
      const past = written.map(([zxid]) =>
        zk.getAt('/a', zxid).then(
          state => state?.value,
          ({ code }) => code,
        ),
      )
      known.push(await Promise.all(past))
      await zk.set('/a', `${round}`)
      written.push([peer.view.zxid, `${round}`])
      for (let n = 0; n < 10; n++) await zk.set('/a', 'x'.repeat(5000))
    }
    expect(known).to.deep.equal([
      [],
      ['0'],
      ['HISTORY_PURGED', 'HISTORY_PURGED'],
      ['HISTORY_PURGED', 'HISTORY_PURGED', '2'],
    ])
  })

  it('is not confirmed while a member is down, also by a leader that has never seen it', async () => {
    await Promise.all(IDS.map(id => ensemble.open(id, present, { reconfigEnabled: false })))
    await ensemble.check()
    expect(await refusal(1)).to.match(/RECONFIG_DISABLED/)
    await ensemble.close()
    await Promise.all([1, 2].map(id => ensemble.start(id, present)))
    expect(await refusal(1)).to.match(/UNIMPLEMENTED: .* member 3 \(no link, last protocol unknown\)/)
  })

  from(RELEASE_0_1, 'waits for an old member that is down, and has no way back once all are new', async old => {
    await startAll(old)
    await ensemble.roll([3, 2], present)
    await Promise.all([2, 3].map(linked))
    expect(ensemble.peer(2).status.upgrade.heldBackBy).to.deep.equal([{ id: 1, protocol: 3, connected: true }])
    await ensemble.stop(1)
    await ensemble.check()
    await ensemble.start(1, old)
    await ensemble.roll([1], present)
    await ensemble.stop(1)
    expect(await codeOf(ensemble.open(1, old))).to.equal('DATA_TOO_NEW')
    await ensemble.start(1, present)
    await Promise.all(IDS.map(linked))
    await Promise.all(IDS.map(id => ensemble.peer(id).confirmUpgrade()))
    await ensemble.check()
  })
})
