import { expect } from 'chai'
import { Watchdog } from '../../../benchmarks/watchdog.ts'

describe('the watchdog of the benchmarks', () => {
  it('gives the result of work that ends', async () => {
    expect(await new Watchdog(60_000).over(Promise.resolve(7))).to.equal(7)
  })

  it('names the step that does not end', async () => {
    const watchdog = new Watchdog(1)
    const watched = watchdog.over(new Promise(() => {}))
    watchdog.begins('mixed · vivarium')
    expect(await watched.catch(String)).to.equal('Error: no end after 0.001 s of: mixed · vivarium')
  })
})
