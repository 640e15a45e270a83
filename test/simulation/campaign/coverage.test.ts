/** The table of required cells is complete, and the counted events are those of a run. */
import { expect } from 'chai'
import { clockFaultKinds } from '../faults/clock-faults.ts'
import { networkFaultKinds } from '../faults/network-faults.ts'
import { processFaultKinds } from '../faults/process-faults.ts'
import { run } from '../run.ts'
import { diskFaultKinds, everyFamily, faultKinds, type ScenarioChange } from '../scenario.ts'
import { crashPoints } from '../world/crash-points.ts'
import { BUDGET, shortOf } from './budget.ts'
import { coveredFaults, impossible, phases, requiredCells, roles, UNREACHED } from './coverage.ts'
import { seek } from './seek.ts'

describe('coverage of faults', function () {
  this.timeout(60_000)

  it('has each fault once, of every family', () => {
    expect(new Set(coveredFaults).size).to.equal(coveredFaults.length)
    expect([...coveredFaults].sort()).to.deep.equal(
      [...faultKinds, ...networkFaultKinds, ...processFaultKinds, ...clockFaultKinds, ...diskFaultKinds].sort(),
    )
  })

  it('requires a crash in each of the ten states of a live peer, and no other crash', () => {
    const pastElection = ['following', 'leading', 'observing'].flatMap(role =>
      ['discovery', 'synchronization', 'broadcast'].map(phase => `${phase} ${role}`),
    )
    expect(statesRequiredOf('crash')).to.have.members(['election looking', ...pastElection])
  })

  it('requires of a restricted fault exactly the states that it can hit', () => {
    expect(statesRequiredOf('isolateLeader')).to.have.members([
      'discovery leading',
      'synchronization leading',
      'broadcast leading',
    ])
    expect(statesRequiredOf('rotSnapshot')).to.have.members([
      'election looking',
      'synchronization following',
      'synchronization observing',
    ])
    expect(statesRequiredOf('rotMark')).to.deep.equal(['election down'])
  })

  it('requires 490 cells, so that no exemption is added unnoticed', () => {
    expect(requiredCells().filter(cell => !crashPoints.includes(cell))).to.have.lengthOf(490)
  })

  it('requires of every fault that it hits some peer', () => {
    for (const fault of coveredFaults)
      expect(
        phases.some(phase => roles.some(role => impossible(fault, phase, role) === undefined)),
        fault,
      ).to.equal(true)
  })

  it('knows more than forty named points to crash at, each once', () => {
    expect(new Set(crashPoints).size).to.equal(crashPoints.length)
    expect(crashPoints.length - Object.keys(UNREACHED).length).to.be.greaterThan(40)
    for (const point of Object.keys(UNREACHED)) expect(crashPoints).to.include(point)
  })

  it('counts nothing in a run that is impossible @long', () => {
    const known = new Set([...requiredCells(), ...crashPoints])
    const cells = [1, 2, 3, 4, 5, 6].flatMap(seed => [...run(seed, { scenario: everything }).coverage.keys()])
    expect(cells).not.to.deep.equal([])
    expect(cells.filter(cell => !known.has(cell))).to.deep.equal([])
  })

  it('has a kind of run that looks for each cell, and finds what luck rarely meets @long', () => {
    for (const cell of requiredCells()) expect(seek(cell).durationMs, cell).to.be.greaterThan(0)
    expect(() => seek('rotMark broadcast leading')).to.throw('no cell that is required')
    for (const cell of ['falseState discovery observing', 'before send diverged']) {
      const found = [1, 2, 3, 4].some(seed => run(seed, { scenario: seek(cell) }).coverage.has(cell))
      expect(found, cell).to.equal(true)
    }
  })

  it('asks for the totals of the build', () => {
    expect(shortOf(BUDGET)).to.deep.equal([])
    expect(shortOf({ ...BUDGET, events: 5 })).to.deep.equal(['5 of 12000000 events'])
  })
})

const everything: ScenarioChange = { families: { ...everyFamily, aimed: true } }

/** The required cells of a fault, each as `phase role`. */
function statesRequiredOf(fault: string): string[] {
  return requiredCells().flatMap(cell => (cell.startsWith(`${fault} `) ? cell.slice(fault.length + 1) : []))
}
