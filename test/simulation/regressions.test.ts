/** Each saved run of regressions/ once found a bug. `npm run simulate` replays them all, also in the gate. */
import { expect } from 'chai'
import { readRegression, regressionFiles, UNEXPLAINED } from './campaign/regression.ts'

describe('saved seeds', () => {
  it('say what they have found', () => {
    const files = regressionFiles()
    expect(files).to.not.deep.equal([])
    expect(files.filter(file => readRegression(file).found === UNEXPLAINED)).to.deep.equal([])
  })
})
