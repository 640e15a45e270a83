/** Most stories, once. full-size.test.ts has the others and the mutants, and main.ts plays more seeds. */
import { expect } from 'chai'
import { randomStory } from './random-story.ts'
import { storeMutants } from './store-mutants.ts'
import { storeRun } from './store-run.ts'
import { isLong, stories } from './stories/stories.ts'

describe('simulated fleets with a store', function () {
  this.timeout(120_000)

  for (const story of stories.filter(each => !isLong(each)))
    it(story.name, async () => expect((await storeRun(story, 1)).violation).to.equal(undefined))

  it('run the same again from the same seed @long', async () => {
    const run = () => storeRun(randomStory(2), 2)
    const first = await run()
    expect(first.violation).to.equal(undefined)
    expect(await run()).to.deep.equal(first)
  })

  it('have a mutant for each story', () => {
    const unchecked = stories.filter(({ name }) => !storeMutants.some(({ fails }) => fails.test(name)))
    expect(unchecked.map(({ name }) => name)).to.deep.equal([])
  })
})
