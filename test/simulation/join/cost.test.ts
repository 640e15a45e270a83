/** What joining costs, counted on virtual time. `JOIN_FLEET=100` compares another size with 10. */
import { expect } from 'chai'
import { VirtualTransport } from '../../../lib/testing/virtual/virtual-transport.ts'
import { replaceMethod } from '../mutants/mutant.ts'
import { at, Machines } from './machines.ts'

const { JOIN_FLEET = '24' } = process.env

/** The dials per peer and the changes of the list at the first start, and the dials for three restarts. */
async function costOf(size: number) {
  const all = Array.from({ length: size }, (_, index) => index + 1)
  const machines = new Machines(size, () => ({ join: at(...all), bootstrap: { expect: 3 } }))
  let dials = 0
  const restore = replaceMethod(VirtualTransport.prototype, 'dial', dial => {
    return function (this: VirtualTransport, address, options) {
      dials++
      return dial.call(this, address, options)
    }
  })
  const count = async (step: () => Promise<unknown>) => {
    dials = 0
    await step()
    return dials
  }
  try {
    const start = (await count(() => machines.join(...all))) / size
    const changes = machines.machine(1).opened!.view.get('/zookeeper/vivarium-members')!.stat.version + 1
    const roll = await count(async () => {
      for (const each of all.slice(-3)) {
        machines.crash(each)
        await machines.join(each)
      }
    })
    return { start, changes, roll }
  } finally {
    restore()
    machines.crash(...all)
  }
}

describe('the cost of joining', function () {
  this.timeout(600_000)

  it('is the same for each peer of a larger fleet, and admissions share changes of the list', async () => {
    const [small, large] = [await costOf(10), await costOf(Number(JOIN_FLEET))]
    expect(large.start).to.be.below(1.5 * small.start)
    expect(large.roll).to.be.below(1.5 * small.roll)
    expect(large.changes).to.be.below(0.7 * Number(JOIN_FLEET))
  })
})
