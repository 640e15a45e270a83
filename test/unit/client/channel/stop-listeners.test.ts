import { expect } from 'chai'
import { StopListeners } from '../../../../lib/client/channel/channel.ts'

describe('the listeners for the stop of a replica', () => {
  it('R3: are called once each, also one that comes after the stop', async () => {
    const listeners = new StopListeners()
    const called: string[] = []
    listeners.add(() => called.push('before'))
    listeners.notify()
    listeners.add(() => called.push('after'))
    expect(called).to.deep.equal(['before'])
    await Promise.resolve()
    listeners.notify()
    expect(called).to.deep.equal(['before', 'after'])
  })

  it('are not called when they were removed', async () => {
    const listeners = new StopListeners()
    const called: string[] = []
    listeners.add(() => called.push('before'))()
    listeners.notify()
    listeners.add(() => called.push('after'))()
    await Promise.resolve()
    expect(called).to.deep.equal([])
  })
})
