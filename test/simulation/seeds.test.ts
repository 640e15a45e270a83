/** A short run of the simulation. `npm run simulate` does the long ones. */
import { expect } from 'chai'
import { commandOf } from './campaign/job.ts'
import { run } from './run.ts'
import {
  acls,
  badDisks,
  diskFaultKinds,
  evenlySlow,
  falseStates,
  firstSecond,
  flapping,
  lifetimes,
  localSessions,
  modes,
  nearEnds,
  quotas,
  rotting,
  type ScenarioChange,
  slowLeader,
  weights,
  wipes,
} from './scenario.ts'

/** Runs seeds 1 to `lastSeed` and expects no violation. Returns the fault counts of each run. */
function holdsFor(lastSeed: number, scenario?: ScenarioChange): ReadonlyMap<string, number>[] {
  const results = Array.from({ length: lastSeed }, (_, index) => run(index + 1, { scenario }))
  const violations = results.flatMap(({ seed, violation }) => {
    if (violation === undefined) return []
    const mode = Object.keys(modes).find(name => modes[name] === scenario)
    return `${violation.row}: ${violation.message}; ${commandOf({ seed, mode })}`
  })
  expect(violations).to.deep.equal([])
  return results.map(each => each.faults)
}

const sum = (counts: readonly number[]): number => counts.reduce((total, each) => total + each, 0)

describe('simulation', function () {
  this.timeout(60_000)

  const scenarios = {
    ...{ acls, localSessions, flapping, falseStates, badDisks, rotting, slowLeader, evenlySlow, wipes },
    ...{ firstSecond, weights, lifetimes, quotas, nearEnds },
  }
  for (const [name, scenario] of Object.entries(scenarios))
    it(`holds for seeds 1 and 2 with ${name}`, () => void holdsFor(2, scenario))

  it('R4: runs the same way every time, and differently for another seed', () => {
    const first = run(7)
    expect(run(7).traceHash).to.equal(first.traceHash)
    expect(run(8).traceHash).to.not.equal(first.traceHash)
  })
})

describe('simulation, with further seeds @long', function () {
  this.timeout(60_000)

  it('holds for seeds 1 to 12', () => {
    holdsFor(12)
  })

  it('C1, C5, W7: holds for seeds 1 to 6 with authenticated clients', () => {
    holdsFor(6, acls)
  })

  it('C15, S10: holds for seeds 1 to 6 with local sessions and read-only clients', () => {
    holdsFor(6, localSessions)
  })

  it('holds for seeds 1 to 10 when learners come and go with writes in flight', () => {
    holdsFor(10, flapping)
  })

  it('Z31: heals every diverged replica, in seeds 1 to 10 with corrupted states', () => {
    for (const faults of holdsFor(10, falseStates)) expect(faults.get('falseState')).to.be.greaterThan(0)
  })

  it('D1 to D9: holds for seeds 1 to 12 with disks that fail in every way', () => {
    const seen = new Set(holdsFor(12, badDisks).flatMap(faults => [...faults.keys()]))
    expect(diskFaultKinds.filter(kind => seen.has(kind)).length).to.be.greaterThan(12)
  })

  it('D3, E7: holds for seeds 1 to 10 when one disk after the other is found damaged', () => {
    expect(sum(holdsFor(10, rotting).flatMap(faults => [...faults.values()]))).to.be.greaterThan(30)
  })

  it('L4, L6: a leader with a slow disk hands over once in seeds 1 to 3, and none does when all disks are slow', () => {
    holdsFor(3, slowLeader)
    holdsFor(3, evenlySlow)
  })

  it('Z29: loses nothing in seeds 1 to 15 with voters whose disks are wiped', () => {
    expect(sum(holdsFor(15, wipes).map(faults => faults.get('wipe') ?? 0))).to.be.greaterThan(20)
  })

  it('Z29, L1: holds for seeds 1 to 30 when members leave and lose their disks in the first second', () => {
    holdsFor(30, firstSecond)
  })

  it('E4, Z2, Z21: holds for seeds 1 to 5 with weighted voters', () => {
    holdsFor(5, weights)
  })

  it('C10, Z26, L2: holds for seeds 1 to 5 with containers and TTL znodes under clock steps, and with quotas', () => {
    holdsFor(5, lifetimes)
    holdsFor(5, quotas)
  })

  it('Z5, C10, C11, K1: holds for seeds 1 to 8 with counters that start near their ends', () => {
    holdsFor(8, nearEnds)
  })
})
