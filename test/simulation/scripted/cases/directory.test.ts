/** Data directories that go missing and come back (D16). No random run has this fault. */
import { firstValueFrom } from 'rxjs'
import { Roles } from '../../../../lib/core/roles.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { DISK_POLL_MS } from '../../../../lib/model/timing.ts'
import { isAtMost } from '../../../../lib/model/zxid.ts'
import type { VirtualEnsembleOptions } from '../../../../lib/testing/virtual/virtual-ensemble.ts'
import type { VirtualPeer } from '../../../../lib/testing/virtual/virtual-peer.ts'
import { backupOf, znodesIn } from '../../../support/peers/backups.ts'
import { codeOf } from '../../../support/refusal.ts'
import { replaceGetter, replaceMethod } from '../../mutants/mutant.ts'
import { HostScript } from '../host-script.ts'
import { type Bug, plays } from '../played.ts'

/** Only a check of all files finds that `tree` is missing. From then on every check does. */
type Missing = Map<PeerId, 'all' | 'tree'>
/** How often each peer has checked all files. */
type FullChecks = Map<PeerId, number>

/** The disks keep working while files are missing, as open files do. `failNext` is LevelDB's need of a new file. */
async function begin(options: Partial<VirtualEnsembleOptions> = {}): Promise<[HostScript, Missing, FullChecks]> {
  const script = new HostScript(options)
  const missing: Missing = new Map()
  const checks: FullChecks = new Map()
  for (const { id, disk } of script.peers) {
    const open = disk.storage.bind(disk)
    const findMissing = async (files: 'log' | 'all') => {
      if (files === 'all') checks.set(id, (checks.get(id) ?? 0) + 1)
      if (files === 'all' && missing.has(id)) missing.set(id, 'all')
      return missing.get(id) === 'all' ? 'a file is missing' : undefined
    }
    disk.storage = process => Object.assign(open(process), { findMissing })
  }
  await script.start()
  return [script, missing, checks]
}

const hasNoticed = ({ opened }: VirtualPeer) => opened!.health().causes.some(({ code }) => code === 'disk-failed')
const failed = (script: HostScript, peer: VirtualPeer) => script.until('the storage fails', () => !peer.disk.failNext)

async function backedUp(script: HostScript, peer: VirtualPeer, path: string): Promise<void> {
  script.demand('D16', `peer ${peer.id} runs`, !peer.ended)
  const znodes = await znodesIn(await script.of(backupOf(peer.opened!)))
  script.demand('D16', `the backup of peer ${peer.id} has ${path}`, znodes.has(path))
}

const anyVoter: Bug = {
  name: 'one of several voters goes on in memory',
  rows: ['D16', 'Z15', 'Z17'],
  apply() {
    const undo = [
      replaceGetter(Roles.prototype, 'isOnlyVoter', () => () => true),
      replaceMethod(Roles.prototype, 'goOnInMemory', () => () => undefined),
    ]
    return () => undo.forEach(each => void each())
  },
}

describe('a data directory that goes missing', () => {
  for (const role of ['follower', 'leader'])
    plays(
      `D16: a ${role} whose storage fails meanwhile acknowledges nothing more, also once the directory is back`,
      async () => {
        const [script, missing] = await begin()
        const { leader } = script
        const [follower, third] = script.followers
        const [victim, other] = role === 'leader' ? [leader, follower] : [follower, leader]
        const zk = await script.client(leader)
        await script.of(third.close())
        missing.set(victim.id, 'all')
        victim.disk.failNext = true
        const write = (path: string) => codeOf(zk.create(path, '', { timeout: 1000 }))
        const first = write('/first')
        await failed(script, victim)
        await script.pass(10)
        missing.clear()
        await script.pass(DISK_POLL_MS)
        const codes = await script.of(Promise.all([first, write('/second')]))
        script.demand('D16', 'no write is acknowledged', !codes.includes('OK'))
        script.demand('D16', 'the member has stopped', victim.ended)
        other.crash(false)
        await script.start()
        await script.end()
      },
      anyVoter,
    )

  it('D16: a follower whose storage has not failed keeps what it has acknowledged meanwhile', async () => {
    const [script, missing] = await begin()
    const { leader } = script
    const [victim, third] = script.followers
    const zk = await script.client(leader)
    await script.of(third.close())
    missing.set(victim.id, 'all')
    await script.until('it notices', () => hasNoticed(victim))
    await script.of(zk.create('/away', ''))
    missing.clear()
    await script.until('the directory is back', () => !hasNoticed(victim))
    await script.pass(60_000)
    await script.of(zk.create('/back', ''))
    for (const peer of [leader, victim]) peer.crash(false)
    await script.of(Promise.all([victim.start(), third.start()]))
    await script.serving()
    for (const path of ['/away', '/back']) await backedUp(script, third, path)
  })

  it('D16: a member stops rather than promise an epoch that its storage has not taken', async () => {
    const [script, missing] = await begin()
    const [victim, third] = script.followers
    missing.set(victim.id, 'all')
    victim.disk.failNext = true
    script.leader.crash(false)
    await script.pass(10_000)
    script.equal('D16', 'stopped, and serving', [victim.ended, third.opened!.status.serving], [true, false])
  })

  it('D16: a backup takes no checkpoint, which could need a new file and stop the member', async () => {
    const [script, missing] = await begin()
    const [victim] = script.followers
    await script.of((await script.client(victim)).create('/a', ''))
    missing.set(victim.id, 'tree')
    const kinds = new Set<string>()
    script.listen((_peer, input) => kinds.add(input.kind))
    await backedUp(script, victim, '/a')
    script.demand('D16', 'no checkpoint is due', !kinds.has('checkpointDue'))
  })

  for (const lateMs of [200, 1500, 2800])
    it(`D16: all give backups if all lose their trees, and the followers check ${lateMs} ms after the leader`, async () => {
      const [script, missing, checks] = await begin()
      const { leader, followers } = script
      const zk = await script.client(leader)
      const leaderChecks = (before = checks.get(leader.id)) =>
        script.until('the leader checks', () => checks.get(leader.id) !== before)
      // The checks of a peer count from its start.
      for (const follower of followers) {
        await script.of(follower.close())
        await leaderChecks()
        await script.pass(lateMs)
        await script.of(follower.start())
        await script.serving()
      }
      await leaderChecks()
      for (const { id } of script.peers) missing.set(id, 'tree')
      for (let n = 0; n < 100; n++) {
        await script.of(codeOf(zk.create(`/n${n}`, `${n}`, { timeout: 1000 })))
        await script.pass(100)
      }
      for (const peer of script.peers) await backedUp(script, peer, '/n0')
    })

  describe('of the only voter', () => {
    const options = { voters: 1, observers: 1 }

    /** The sessions that it opens in memory are the one exception to Z17, so the chain of commits ends here. */
    function endChain({ chain }: HostScript): void {
      chain.started = chain.stepped = () => undefined
    }

    it('D16: refuses a change of the members, which would need a new file', async () => {
      const [script, missing] = await begin({ ...options, peer: { reconfigEnabled: true } })
      const voter = script.peer(1)
      missing.set(voter.id, 'all')
      await script.until('it notices', () => hasNoticed(voter))
      const change = () => script.of(codeOf(voter.opened!.reconfigure({ leave: [2] })))
      script.equal('D16', 'the change', await change(), 'STORAGE_LOW')
      missing.clear()
      await script.until('the directory is back', () => !hasNoticed(voter))
      script.equal('D16', 'the change', await change(), 'OK')
    })

    it('D16: stops if its storage fails at a change of the members', async () => {
      const [script, missing] = await begin({ ...options, peer: { reconfigEnabled: true } })
      const voter = script.peer(1)
      script.listen((_peer, _input, effects) => {
        const entries = effects.flatMap(effect => (effect.kind === 'append' ? effect.proposals : []))
        if (!entries.some(({ txn }) => txn.kind === 'reconfig')) return
        missing.set(voter.id, 'all')
        voter.disk.failNext = true
      })
      const code = await script.of(codeOf(voter.opened!.reconfigure({ leave: [2] })))
      script.equal('D16', 'acknowledged, and stopped', [code === 'OK', voter.ended], [false, true])
    })

    plays(
      'D16: serves only reads and backups once its storage has failed, and its observer gets nothing more',
      async () => {
        const [script, missing] = await begin({ ...options, peer: { reconfigEnabled: true } })
        const [voter, observer] = [script.peer(1), script.peer(2)]
        const zk = await script.client(voter)
        await script.of(zk.create('/a', ''))
        missing.set(voter.id, 'all')
        endChain(script)
        voter.disk.failNext = true
        const inFlight = await script.of(codeOf(zk.create('/lost', '')))
        script.equal('D16', 'the write in flight', inFlight, 'STORAGE_FAILED')
        missing.clear()
        const change = () => voter.opened!.reconfigure({ leave: [2] })
        for (let round = 0; round < 2; round++) {
          await backedUp(script, voter, '/a')
          await script.pass(60_000)
          for (const call of [() => zk.create('/b', ''), () => zk.delete('/a'), change])
            script.equal('D16', 'a write', await script.of(codeOf(call())), 'STORAGE_LOW')
          script.demand('D16', 'health names the cause', hasNoticed(voter))
          const { committed } = observer.host!.core.status
          script.demand('D16', 'the disk has what the observer has committed', isAtMost(committed, voter.disk.durable))
          script.demand('D16', 'the observer does not serve', !observer.opened!.status.serving)
        }
        voter.crash(false)
        await script.of(voter.start())
        await script.serving()
        await script.of((await script.client(observer)).create('/b', ''))
        await backedUp(script, observer, '/a')
      },
      {
        name: 'the only voter keeps its observers',
        rows: ['D16'],
        apply: () => replaceMethod(Roles.prototype, 'goOnInMemory', () => () => undefined),
      },
    )

    it('D16: gives backups after it has failed to read its log for changes$', async () => {
      const [script, missing] = await begin(options)
      const voter = script.peer(1)
      const zk = await script.client(voter)
      await script.of(zk.create('/a', ''))
      const { token } = await script.of(firstValueFrom(zk.changes$('/a')))
      await script.of(zk.set('/a', 'later'))
      missing.set(voter.id, 'all')
      endChain(script)
      voter.disk.failRead = true
      const { type } = await script.of(firstValueFrom(zk.changes$('/a', { since: token })))
      script.equal('D16', 'the first record', type, 'resynchronised')
      await backedUp(script, voter, '/a')
    })

    it('D16: gives backups after it has failed to read a snapshot for an observer', async () => {
      const [script, missing] = await begin({ ...options, peer: { checkpointLogBytes: 1024, logEntriesKept: 1 } })
      const [voter, observer] = [script.peer(1), script.peer(2)]
      await script.of(observer.close())
      const zk = await script.client(voter)
      for (const path of ['/a', '/b', '/c']) await script.of(zk.create(path, path.repeat(1000)))
      missing.set(voter.id, 'all')
      endChain(script)
      voter.disk.failRead = true
      await script.of(observer.start())
      await script.until('the read fails', () => !voter.disk.failRead)
      await script.pass(10)
      await backedUp(script, voter, '/a')
    })
  })
})
