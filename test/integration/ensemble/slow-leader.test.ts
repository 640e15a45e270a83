import { expect } from 'chai'
import type { Proposal } from '../../../lib/storage/index.ts'
import { loggerWith } from '../../support/peers/loggers.ts'
import { memoryStorage } from '../../support/peers/storages.ts'
import { TappedStorage } from '../../support/peers/tapped-storage.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { TestEnsemble } from '../../support/test-ensemble.ts'

/** A storage whose log is slower by `delayMs`. */
class SlowStorage extends TappedStorage {
  delayMs = 0
  override async append(proposals: readonly Proposal[]): Promise<void> {
    await super.append(proposals)
    if (this.delayMs > 0) await new Promise<void>(resolve => steadyClock.schedule(this.delayMs, resolve))
  }
}

describe('three peers, the disks of which are slow', function () {
  this.timeout(20_000)
  let ensemble: TestEnsemble
  const disks = new Map<number, SlowStorage>()
  const said: string[] = []
  beforeEach(async () => {
    ensemble = await TestEnsemble.make('memory', 3)
    said.length = 0
    const note = (message: string): unknown => said.push(message)
    const logger = loggerWith({ warn: note, error: note })
    for (const id of [1, 2, 3]) {
      const storage = memoryStorage(id)
      disks.set(id, new SlowStorage(storage, () => {}))
      await ensemble.open(id, { storage: disks.get(id)!, tickMs: 200, slowLeaderMs: 50, logger })
    }
    await ensemble.serving()
  })
  afterEach(() => ensemble.end())

  it('L4: a leader with a slow disk hands over, no call fails, and the next leader stays', async () => {
    const { leader, followers } = ensemble
    const clients = await Promise.all([1, 2, 3].map(id => ensemble.client(id)))
    await clients[0]!.create('/a', '0')
    disks.get(leader)!.delayMs = 150
    let writes = 0
    let longestMs = 0
    const write = async (): Promise<void> => {
      const at = steadyClock.now()
      await clients[followers[writes % 2]! - 1]!.set('/a', String(++writes))
      longestMs = Math.max(longestMs, steadyClock.now() - at)
    }
    while (ensemble.peers.get(leader)!.status.role === 'leading') await write()
    await ensemble.serving()
    const successor = ensemble.leader
    expect(successor).to.not.equal(leader)
    const { epoch } = ensemble.peers.get(successor)!.status
    for (const until = steadyClock.now() + 1000; steadyClock.now() < until;) await write()
    expect(ensemble.peers.get(successor)!.status.epoch).to.equal(epoch)
    expect(ensemble.leader).to.equal(successor)
    expect(said.filter(each => each.includes('this leader is slow'))).to.have.length(1)
    expect(ensemble.peers.get(leader)!.health().reasons.join()).to.include('avoids leading for a while')
    expect(ensemble.peers.get(leader)!.health().ok).to.equal(true)
    await clients[0]!.sync()
    expect(await clients[0]!.get('/a')).to.include({ value: String(writes) })
    expect(longestMs).to.be.below(5000)
    await Promise.all(clients.map(client => client.close()))
  })

  it('L6: the leader does not hand over when all disks are equally slow', async () => {
    const { leader } = ensemble
    const { epoch } = ensemble.peers.get(leader)!.status
    const client = await ensemble.client(1)
    await client.create('/a', '0')
    for (const disk of disks.values()) disk.delayMs = 100
    for (const until = steadyClock.now() + 2500; steadyClock.now() < until;)
      await Promise.all([client.set('/a', '1'), client.set('/a', '2')])
    expect(ensemble.leader).to.equal(leader)
    expect(ensemble.peers.get(leader)!.status.epoch).to.equal(epoch)
    await client.close()
  })
})
