/** What processes print while they hold one lock: `wrote NAME FENCE BEGAN ENDED`, with times of `process.hrtime`. */
import { expect } from 'chai'
import type { RunningProgram } from '../../support/running-program.ts'

export const WROTE = /^wrote (\S+) (\d+) (\d+) (\d+)$/

export function holdsOf(programs: readonly RunningProgram[]) {
  return programs
    .flatMap(({ lines }) => lines.map(line => WROTE.exec(line)).filter(found => found !== null))
    .map(([, name, fence, began, ended]) => ({ name, fence: +fence!, began: BigInt(began!), ended: BigInt(ended!) }))
}

export function expectOneHolderAtATime(programs: readonly RunningProgram[]): void {
  const holds = holdsOf(programs).sort((one, other) => Number(one.began - other.began))
  const wrong = holds.slice(1).filter(({ began, fence }, at) => began < holds[at]!.ended || fence <= holds[at]!.fence)
  expect(wrong).to.eql([])
}
