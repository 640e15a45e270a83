/** Two ensembles of one name behind one discovery, on virtual time (J5). Green has the earlier addresses. */
import { expect } from 'chai'
import type { PeerId } from '../../../lib/model/ids.ts'
import { at, Machines } from './machines.ts'

const [GREEN, BLUE] = [
  [1, 2, 3],
  [4, 5, 6],
]

async function twoEnsembles(until = (machines: Machines) => machines.join(...BLUE)) {
  const discovery: { merged?: readonly number[] } = {}
  const machines = new Machines(6, machine => ({
    join: () => at(...(discovery.merged ?? (GREEN.includes(machine) ? GREEN : BLUE))),
    bootstrap: { expect: 3 },
  }))
  await machines.join(...GREEN)
  await until(machines)
  discovery.merged = [...GREEN, ...BLUE]
  return { machines, discovery }
}

/** The addresses in the list of this machine. */
function listAt(machines: Machines, number: number): string[] {
  return machines.machine(number).host!.core.status.appliedList.members.map(({ address }) => address)
}

async function allReturn(machines: Machines): Promise<void> {
  machines.world.network.heal()
  await machines.join(...BLUE)
  expect([...machines.errors.values()]).to.deep.equal([])
  for (const each of BLUE) expect(listAt(machines, each)).to.include.members(at(...BLUE))
  expect(listAt(machines, 1)).to.deep.equal(at(...GREEN))
}

function cutOffFromBlue({ world }: Machines, number: number): void {
  for (const other of BLUE.filter(each => each !== number) as PeerId[]) {
    world.network.block(number as PeerId, other)
    world.network.block(other, number as PeerId)
  }
}

describe('a member whose discovery lists another ensemble of the same name', function () {
  this.timeout(120_000)

  const states: Record<string, (machines: Machines) => void> = {
    serves: () => undefined,
    'is silent': machines => cutOffFromBlue(machines, 4),
    'has no quorum': machines => machines.crash(5),
    'is down': machines => machines.crash(5, 6),
  }
  for (const [state, prepare] of Object.entries(states)) {
    it(`J5: opens with its id while its own ensemble ${state}`, async () => {
      const { machines } = await twoEnsembles()
      machines.crash(4)
      prepare(machines)
      await machines.pass(1000)
      await machines.settled(machines.machine(4).start())
      await machines.pass(6000)
      await allReturn(machines)
    })
  }

  it('J5: returns to its own ensemble if only the other is discovered', async () => {
    const { machines, discovery } = await twoEnsembles()
    machines.crash(4)
    discovery.merged = GREEN
    await allReturn(machines)
  })

  it('J5: applies to its own ensemble after a removal while it was cut off', async () => {
    const { machines } = await twoEnsembles()
    const { id } = machines.machine(4).opened!
    cutOffFromBlue(machines, 4)
    await machines.pass(20_000)
    await machines.settled(machines.machine(5).opened!.reconfigure({ leave: [id] }))
    machines.world.network.heal()
    await machines.until('it is listed again', () => listAt(machines, 5).includes('memory://4'))
    await allReturn(machines)
  })

  it('J5: stays an initial voter if it restarts before the first election', async () => {
    const { machines } = await twoEnsembles(each => {
      each.start(...BLUE)
      return each.until('the first membership', () => each.bootstraps.size > 1)
    })
    machines.crash(...BLUE)
    machines.start(4)
    await machines.pass(8000)
    await allReturn(machines)
  })

  it('is refused if its own ensemble is neither discovered nor at its last addresses', async () => {
    const { machines, discovery } = await twoEnsembles()
    machines.crash(...BLUE)
    discovery.merged = [...GREEN, 4]
    machines.start(4)
    await machines.until('the refusal', () => machines.errors.has(4))
    expect(machines.errors.get(4)).to.have.property('code', 'ENSEMBLE_MISMATCH')
  })

  it('joins the ensemble that lists its address if it is empty, and warns', async () => {
    const { machines } = await twoEnsembles()
    machines.crash(4)
    machines.machine(4).disk.wipe()
    await machines.pass(2000)
    await allReturn(machines)
    expect(machines.log.join()).to.include('machine 4: join finds two ensembles of the same name')
  })
})

describe('two ensembles of one name', function () {
  this.timeout(120_000)
  const reporting = (machines: Machines) =>
    machines.world.running
      .filter(({ opened }) => opened!.health().causes.some(({ code }) => code === 'two-ensembles'))
      .map(({ id }) => (GREEN.includes(id) ? 'green' : 'blue'))

  it('J5: each report the other for as long as both serve, and stay ready', async () => {
    const { machines } = await twoEnsembles()
    for (const ms of [20_000, 100_000]) {
      await machines.pass(ms)
      expect(reporting(machines)).to.deep.equal(['green', 'blue'])
    }
    expect(machines.world.running.every(({ opened }) => opened!.health().ok)).to.equal(true)
    machines.crash(...BLUE)
    await machines.pass(61_000)
    expect(reporting(machines)).to.deep.equal([])
  })

  it('are noticed by a fixed list with join', async () => {
    const machines = new Machines(4, machine =>
      machine === 4 ? { bootstrap: 'single' } : { id: machine, join: at(4) },
    )
    for (const machine of GREEN) machines.world.relist(machine as PeerId, GREEN as PeerId[])
    await machines.join(...GREEN, 4)
    await machines.pass(20_000)
    expect(reporting(machines)).to.deep.equal(['green'])
  })
})
