/** E7: voters that start from copies of their files, in any order, lose no acknowledged write. */
import { expect } from 'chai'
import { CopiedVoter } from '../../../../lib/core/election/copied-voter.ts'
import type { Vote } from '../../../../lib/core/election/vote.ts'
import { Learner } from '../../../../lib/core/zab/learner.ts'
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import type { VirtualDisk } from '../../../../lib/testing/virtual/virtual-disk.ts'
import { Machines } from '../../join/machines.ts'
import { replaceMethod } from '../../mutants/mutant.ts'
import { Piloted, range } from '../piloted.ts'
import type { Instance } from '../store/instance.ts'
import { type Story, storeRun } from '../store/store-run.ts'
import type { StoredFleet } from '../store/stored-fleet.ts'
import { snapshotOf } from './snapshot-of.ts'

/** Does what the file `inode` does for a data directory. */
function markAsCopy(disk: VirtualDisk): void {
  const { open, endRepair } = Object.getPrototypeOf(disk) as VirtualDisk
  let epoch: number | undefined
  disk.open = async () => {
    const recovered = await open.call(disk)
    epoch ??= recovered.epochs.current
    return { ...recovered, isCopy: recovered.epochs.current === epoch }
  }
  disk.endRepair = () => {
    epoch = -1
    endRepair.call(disk)
  }
}

/** Resolves with the machines that serve without the acknowledged write. */
async function play(seed: number, list: 'fixed' | 'logged'): Promise<number[]> {
  const random = new SeededRandom(seed, 'copies')
  const all = range(1, seed % 2 === 0 ? 3 : 5)
  const voters = all.length as 3 | 5
  const fleet =
    list === 'fixed'
      ? new Machines(voters, () => ({}), seed)
      : new Piloted(voters, () => ({ bootstrap: { expect: voters }, autopilot: undefined }), seed)
  const shuffled = () =>
    all
      .map(id => [random.below(1000), id] as const)
      .sort(([a], [b]) => a - b)
      .map(([, id]) => id)
  const serves = (id: number) => fleet.machine(id).process !== undefined && fleet.machine(id).host?.core.status.serving
  const serve = (ids: readonly number[]) => {
    fleet.start(...ids)
    return fleet.until(`${ids} serve`, () => ids.every(id => serves(id) && fleet.machine(id).opened))
  }
  await serve(all)
  await fleet.pass(1000)
  fleet.crash(...all)
  const older = await Promise.all(all.map(id => snapshotOf(fleet.machine(id))))
  const [keeper, ...others] = shuffled().slice(0, (voters + 1) / 2) as [number, ...number[]]
  await serve([keeper, ...others])
  await fleet.settled((await fleet.settled(fleet.machine(keeper).client({}))).create('/paid'))
  fleet.crash(keeper, ...others)

  // Only `keeper` still has the write. It may be a copy too.
  for (const id of all) {
    if (others.includes(id)) await older[id - 1]!()
    if (others.includes(id) || random.withProbability(0.5)) markAsCopy(fleet.machine(id).disk)
  }
  const lacking = () => all.filter(id => serves(id) && !fleet.machine(id).host!.core.replica.tree.get('/paid' as never))
  for (const id of [...shuffled(), ...shuffled()]) {
    if (fleet.machine(id).process !== undefined) fleet.crash(id)
    fleet.start(id)
    await fleet.time.run(
      fleet.time.now() + random.below(random.withProbability(0.5) ? 20 : 3000),
      () => lacking().length > 0,
    )
    if (lacking().length > 0) return lacking()
  }
  await serve(all)
  await fleet.pass(1000)
  // Each counts again.
  fleet.crash(...all)
  await serve(shuffled().slice(0, (voters + 1) / 2))
  return lacking()
}

describe('E7: voters that start from copies of their files', function () {
  this.timeout(240_000)
  const seeds = range(1, 6)

  for (const list of ['fixed', 'logged'] as const)
    it(`elect a leader that has every acknowledged write, with a ${list} member list`, async () => {
      for (const seed of seeds) expect(await play(seed, list), `seed ${seed}`).to.eql([])
    })

  it('lose a write if a copy counts without the other voters @mutant', async () => {
    const undo = replaceMethod(CopiedVoter.prototype, 'review', () => {
      return function (this: CopiedVoter, own: Vote) {
        this.floor = own
        return false
      }
    })
    try {
      for (const seed of seeds) if ((await play(seed, 'fixed')).length > 0) return
      expect.fail('no write was lost')
    } finally {
      undo()
    }
  })
})

describe('E7: a fleet whose voters start from copies of their files', function () {
  this.timeout(240_000)

  async function passes(play: Story['play'], setting?: Story['setting']): Promise<void> {
    const { violation } = await storeRun({ name: 'E7', setting: { hasDisks: true, ...setting }, play }, 1)
    expect(violation?.message).to.equal(undefined)
  }

  /** Kills two voters, and gives one a copy from before some writes. Resolves with that one and the other. */
  async function withOlderCopy(fleet: StoredFleet): Promise<[Instance, Instance]> {
    const [copy, other] = (await fleet.begin(2)) as [Instance, Instance]
    for (const each of [copy, other]) each.kill()
    const putBack = await snapshotOf(copy.machine)
    for (const each of [copy, other]) each.start()
    await fleet.settle('E7')
    for (const each of [copy, other]) each.kill()
    await putBack()
    markAsCopy(copy.machine.disk)
    return [copy, other]
  }

  it('lets the only survivor be recovered with its token', async () => {
    const fleet = new Piloted(3, () => ({}))
    await fleet.join(1, 2, 3)
    await fleet.settled((await fleet.settled(fleet.machine(1).client({}))).create('/paid'))
    await fleet.pass(1000)
    fleet.crash(1, 2, 3)
    markAsCopy(fleet.machine(1).disk)
    const copy = await fleet.settled(fleet.machine(1).start())
    await fleet.until('it names the loss', () => fleet.machine(1).host!.loss !== undefined)
    const { token } = fleet.machine(1).host!.loss!
    expect(copy.health().causes.filter(({ code }) => code === 'voter-damaged')).to.have.length(1)
    expect(copy.health().causes[0]!.next).to.include(token)
    fleet.crash(1)
    const recovered = await fleet.settled(fleet.machine(1).start({ recover: token }))
    await fleet.until('it serves', () => recovered.status.serving)
    expect(recovered.view.children('/')).to.include('paid')
  })

  it('goes on from a copy that is newer than the backup, when the other voters have ended', () =>
    passes(async fleet => {
      const all = await fleet.begin(3)
      const copy = fleet.leader
      await (await copy.machine.client({})).create('/paid')
      for (const each of all) each.kill()
      markAsCopy(copy.machine.disk)
      copy.start()
      await fleet.takeWrites('E7', [copy, ...fleet.add(1)])
      fleet.check('E7', !copy.machine.opened!.view.children('/')?.includes('paid') && 'the write is lost')
    }))

  it('lets a copy win no tie-break', () =>
    passes(
      async fleet => {
        const [copy, other] = await withOlderCopy(fleet)
        copy.start()
        await fleet.wait('E7', [copy], 30_000)
        other.start()
        await fleet.settle('E7')
      },
      { proof: 'none' },
    ))

  it('lets a copy win no tie-break if the other voter has met it, and is gone before the sync', () =>
    passes(
      async fleet => {
        const [copy, other] = await withOlderCopy(fleet)
        const undo = replaceMethod(Learner.prototype, 'start', start => {
          return function (this: Learner) {
            other.freeze()
            start.call(this)
          }
        })
        for (const each of [copy, other]) each.start()
        await fleet.wait('E7', [copy], 30_000).finally(undo)
        fleet.heal()
        await fleet.settle('E7')
      },
      { proof: 'none' },
    ))
})
