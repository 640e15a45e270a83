import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import { Peer, type PeerOptions } from '../../../lib/index.ts'
import { Lock } from '../../../lib/recipes/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { vivarium } from '../../support/command-line.ts'
import { levelStorage } from '../../support/peers/storages.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { testFolder } from '../../support/temporary-folders.ts'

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

async function succeeds(...words: string[]): Promise<void> {
  const { code, stderr } = await vivarium(words)
  expect(code, stderr).to.equal(0)
}

function expectGrowing(fences: readonly number[]): void {
  expect(fences.filter((fence, index) => !Number.isSafeInteger(fence) || fence <= fences[index - 1]!)).to.deep.equal([])
}

function clockAt(wall: number): NonNullable<PeerOptions['clock']> {
  return { ...steadyClock, wall: () => wall }
}

describe('fences', function () {
  this.timeout(30_000)
  const [before, later] = [clockAt(1_800_000_000_000), clockAt(1_800_000_002_000)]

  it('J6: grow when a lone peer in memory starts again', async () => {
    const lone = { id: 1, dataDir: ':memory:' }
    const plain = await fencesOf([{ ...lone, epochFromClock: false }])
    expect(plain[0]).to.be.within(2 ** 32, 2 ** 33)
    const first = await fencesOf([{ ...lone, clock: before }])
    expectGrowing([...plain, ...first, ...(await fencesOf([{ ...lone, clock: later }]))])
  })

  describe('of a directory', () => {
    let dataDir: string
    beforeEach(() => {
      dataDir = testFolder()
    })

    const ids = [1, 2, 3]
    const members = Object.fromEntries(ids.map(id => [id, `memory://${id}`]))
    const joining = { join: Object.values(members), bootstrap: { expect: 3 } }
    const fleets: Record<string, (id: number) => PeerOptions> = {
      'a fixed list': id => ({ id, members }),
      join: () => joining,
      'join, in memory': () => ({ ...joining, dataDir: ':memory:' }),
    }
    for (const [name, optionsOf] of Object.entries(fleets))
      it(`J6: grow when all members start empty with ${name}`, async () => {
        const fences: number[] = []
        for (const clock of [before, clockAt(1_800_000_010_000)]) {
          const network = memoryNetwork()
          const own = (id: number) => ({
            dataDir: join(dataDir, `${clock.wall()}-${id}`),
            transport: memory({ network, name: `${id}` }),
          })
          fences.push(...(await fencesOf(ids.map(id => ({ ...own(id), clock, ...optionsOf(id) })))))
        }
        expectGrowing(fences)
      })

    /** Each makes a directory from a copy of the ensemble `shop`, and says how to open it. */
    const beginnings: Record<string, (copy: string, target: string) => Promise<Partial<PeerOptions>>> = {
      'a recovery': async (copy, target) => {
        await cp(copy, target, { recursive: true })
        const last = /last intact: (\w+)/.exec((await vivarium(['fsck', target])).stdout)![1]!
        await succeeds('recover', target, '--accept-loss-after', last, '--ensemble', 'new', '--yes')
        return { ensemble: 'new' }
      },
      'a restore': async (copy, target) => {
        await succeeds('restore', `${copy}.backup`, '--data-dir', target, '--ensemble', 'new')
        return { ensemble: 'new' }
      },
      'an import': async (copy, target) => {
        await succeeds('import', `${copy}.export`, '--data-dir', target, '--ensemble', 'new', '--yes')
        return { ensemble: 'new' }
      },
      'a plain start': async (copy, target) => {
        await cp(copy, target, { recursive: true })
        return { ensemble: 'shop' }
      },
    }
    for (const epochFromClock of [true, false])
      it(`J6: grow from a copy in ${epochFromClock ? 'high' : 'low'} epochs that other ensembles have followed`, async () => {
        const copy = join(dataDir, 'copy')
        const options = { id: 1, ensemble: 'shop', dataDir: copy, epochFromClock }
        const fences = await fencesOf([{ ...options, clock: clockAt(1_600_000_000_000) }])
        const peer = await Peer.open({ ...options, epochFromClock: false, clientPort: { port: 0 } })
        await peer.serving()
        const server = `127.0.0.1:${peer.clientPort!.port}`
        await succeeds('backup', `${copy}.backup`, '--server', server)
        await succeeds('export', '/', `${copy}.export`, '--server', server)
        await peer.close()
        // A peer cannot tell an old copy in low epochs from its own directory.
        const ways = Object.entries(beginnings).slice(0, epochFromClock ? undefined : -1)
        let wall = Date.now() + 60_000
        const next = () => {
          wall += 2000
          return clockAt(wall)
        }
        for (const [name, begin] of ways) {
          fences.push(...(await fencesOf([{ id: 1, dataDir: ':memory:', clock: next() }])))
          const target = join(dataDir, name)
          fences.push(...(await fencesOf([{ id: 1, dataDir: target, ...(await begin(copy, target)), clock: next() }])))
        }
        expectGrowing(fences)
      })

    // Release 0.2 left such epochs when it restored a backup of that age.
    for (const [age, accepted] of [
      ['24 days', 2 ** 21 - 2],
      ['five years', 5 * 365 * 86_400],
    ] as const) {
      it(`K1: grow across restarts in the epochs of a restore after ${age}`, async () => {
        const fences = await fencesOf([{ id: 1, dataDir, epochFromClock: false }])
        const storage = levelStorage(dataDir)
        await storage.saveEpochs({ ...(await storage.open()).epochs, accepted })
        await storage.close()
        for (let start = 0; start < 3; start++) fences.push(...(await fencesOf([{ id: 1, dataDir }])))
        expectGrowing(fences)
      })
    }

    it('stay zxids when epochFromClock is set later', async () => {
      await fencesOf([{ id: 1, dataDir, epochFromClock: false }])
      expect((await fencesOf([{ id: 1, dataDir }]))[0]).to.be.within(2 ** 33, 3 * 2 ** 32)
    })
  })
})
