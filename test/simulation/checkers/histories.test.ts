import { expect } from 'chai'
import { histories, Replay } from './histories.ts'
import { Violation } from './violation.ts'

describe('the checkers, on hand-written histories', () => {
  for (const { title, row, beginning, bad, good } of histories) {
    it(`${title}: is reported`, () => {
      const replay = new Replay()
      beginning(replay)
      expect(() => bad(replay))
        .to.throw(Violation)
        .with.property('row', row)
    })

    it(`${title}: its good twin passes`, () => {
      const replay = new Replay()
      beginning(replay)
      good(replay)
    })
  }
})
