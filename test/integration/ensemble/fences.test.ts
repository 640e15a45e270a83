import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { Peer, type PeerOptions } from '../../../lib/index.js'
import { HIGH_EPOCH_MIN } from '../../../lib/model/fence.js'
import type { PeerId } from '../../../lib/model/ids.js'
import { systemClock } from '../../../lib/platform/clock.js'
import { Lock } from '../../../lib/recipes/index.js'
import { LevelStorage } from '../../../lib/storage/level/level-storage.js'
import { memory, memoryNetwork } from '../../../transports/memory/index.js'

/** Takes a lock twice at the first peer, and closes all. */
async function fencesOf(options: readonly PeerOptions[]): Promise<number[]> {
  const peers = await Promise.all(options.map(each => Peer.open(each)))
  try {
    const lock = new Lock(await peers[0]!.client(), '/lock')
    return [await lock.run(({ fence }) => fence), await lock.run(({ fence }) => fence)]
  } finally {
    await Promise.all(peers.map(peer => peer.close()))
  }
}

function expectGrowing(fences: readonly number[]): void {
  expect(fences.filter((fence, index) => !Number.isSafeInteger(fence) || fence <= fences[index - 1]!)).to.deep.equal([])
}

function clockAt(wall: number): NonNullable<PeerOptions['clock']> {
  const clock = systemClock()
  return {
    now: () => clock.now(),
    wall: () => wall,
    schedule: (...all) => clock.schedule(...all),
    afterLoop: (...all) => clock.afterLoop(...all),
  }
}

describe('fences', function () {
  this.timeout(30_000)
  const [before, later] = [clockAt(1_800_000_000_000), clockAt(1_800_000_002_000)]

  it('K1: grow when a fleet in memory starts again', async () => {
    const fleet = (clock: typeof before): PeerOptions[] => {
      const [network, names] = [memoryNetwork(), ['a', 'b', 'c']]
      const common = { dataDir: ':memory:', join: names.map(name => `memory://${name}`), bootstrap: { expect: 3 } }
      return names.map(name => ({ ...common, clock, transport: memory({ network, name }) }))
    }
    expectGrowing([...(await fencesOf(fleet(before))), ...(await fencesOf(fleet(later)))])
  })

  it('K1: grow when any other ensemble starts again with epochFromClock', async () => {
    const lone = { id: 1, dataDir: ':memory:' }
    const plain = await fencesOf([lone])
    expect(plain[0]).to.be.within(2 ** 32, 2 ** 33)
    const first = await fencesOf([{ ...lone, epochFromClock: true, clock: before }])
    expectGrowing([...plain, ...first, ...(await fencesOf([{ ...lone, epochFromClock: true, clock: later }]))])
  })

  describe('of a directory', () => {
    let dataDir: string
    beforeEach(async () => {
      dataDir = await mkdtemp(join(tmpdir(), 'vivarium-fences-'))
    })
    afterEach(() => rm(dataDir, { recursive: true }))

    // Release 0.2 left such epochs when it restored a backup of that age.
    for (const [age, accepted] of [
      ['24 days', HIGH_EPOCH_MIN - 2],
      ['five years', 5 * 365 * 86_400],
    ] as const) {
      it(`K1: grow across restarts in the epochs of a restore after ${age}`, async () => {
        const fences = await fencesOf([{ id: 1, dataDir }])
        const storage = new LevelStorage({ dataDir, ensemble: 'vivarium', peer: 1 as PeerId })
        await storage.saveEpochs({ ...(await storage.open()).epochs, accepted })
        await storage.close()
        for (let start = 0; start < 3; start++) fences.push(...(await fencesOf([{ id: 1, dataDir }])))
        expectGrowing(fences)
      })
    }

    it('stay zxids when epochFromClock is set later', async () => {
      await fencesOf([{ id: 1, dataDir }])
      expect((await fencesOf([{ id: 1, dataDir, epochFromClock: true }]))[0]).to.be.within(2 ** 33, 3 * 2 ** 32)
    })
  })
})
