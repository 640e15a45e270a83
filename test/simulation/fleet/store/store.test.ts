/** Most stories, once. full-size.test.ts has the others and the mutants, and main.ts plays more seeds. */
import { expect } from 'chai'
import { EndedVoters } from '../../../../lib/host/store/ended-voters.js'
import { processName } from '../../../../lib/host/store/record.js'
import { VirtualTime } from '../../../../lib/testing/virtual/timeline.js'
import { VirtualProcess } from '../../../../lib/testing/virtual/virtual-process.js'
import { randomStory } from './random-story.js'
import { storeMutants } from './store-mutants.js'
import { storeRun } from './store-run.js'
import { isLong, stories } from './stories/stories.js'

describe('simulated fleets with a store', function () {
  this.timeout(120_000)

  for (const story of stories.filter(each => !isLong(each)))
    it(story.name, async () => expect((await storeRun(story, 1)).violation).to.equal(undefined))

  // The virtual network has no loopback address.
  for (const [address, proof] of [
    ['tcp://10.0.0.1:2888', 'ended'],
    ['tcp://127.0.0.1:2888', 'unproven'],
    ['tcp://[::1]:2888', 'unproven'],
    ['tcp://localhost:2888', 'unproven'],
    ['ipc:///run/shop', 'unproven'],
  ]) {
    it(`A10: a voter in memory is ${proof} if ${address} refuses connections`, async () => {
      const context = {
        options: { clock: new VirtualProcess(new VirtualTime()).clock },
        store: { stateOf: async () => undefined },
        sendRequest: async () => ({ kind: 'refused', isVacant: true }),
      }
      const record = {
        list: { members: [{ id: 1, address, incarnation: 'voter', volatile: true }] },
        processes: [{ incarnation: 'voter', process: processName() }],
      }
      const proofs = await new EndedVoters(context as never).prove(record as never, new AbortController().signal)
      expect(proofs.get('voter')).to.equal(proof)
    })
  }

  it('run the same again from the same seed', async () => {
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
