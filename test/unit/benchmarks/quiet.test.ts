import { expect } from 'chai'
import { untilQuiet } from '../../../benchmarks/quiet.ts'

/** How long the wait takes beside servers that use one core for `busyMs`. */
async function waited(busyMs: number): Promise<number> {
  let now = 0
  await untilQuiet(
    () => Math.min(now, busyMs),
    async ms => {
      now += ms
    },
  )
  return now
}

describe('the pause before a turn of the benchmarks', () => {
  it('ends when the servers have been idle for a moment', async () => {
    expect([await waited(0), await waited(450)]).to.deep.equal([100, 600])
  })

  it('ends after two seconds beside servers that stay busy', async () => {
    expect(await waited(60_000)).to.equal(2000)
  })
})
