import { expect } from 'chai'
import { HedgedStore } from '../../../lib/store/hedged-store.ts'
import { MemoryStore } from '../../../lib/store/index.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'
import { encrypted, intercepted, signal } from './stores.ts'

/** Writes "mine". The first request gets no answer, and the store has `stored` when the second one arrives. */
async function repeatedWrite(stored: string) {
  const raw = new MemoryStore().open()
  const clock = new VirtualClock()
  let calls = 0
  const lossy = intercepted(raw, call => (calls++ === 0 ? new Promise(() => {}) : call()))
  const writing = new HedgedStore(encrypted(lossy), clock).write('index', Buffer.from('mine'), undefined, signal)
  const version = await encrypted(raw).write('index', Buffer.from(stored), undefined, signal)
  await clock.advance(3000)
  return { result: await writing, version }
}

describe('a hedged write whose repeat is refused', () => {
  it('counts as written if the store has its bytes', async () => {
    const { result, version } = await repeatedWrite('mine')
    expect(result).to.be.a('string').and.equal(version)
  })

  it('has lost its compare-and-set if the store has other bytes', async () => {
    expect((await repeatedWrite('your')).result).to.equal(undefined)
  })
})
