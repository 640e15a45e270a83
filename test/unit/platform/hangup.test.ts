import { EventEmitter } from 'node:events'
import { expect } from 'chai'
import { onFatalHangup } from '../../../lib/platform/stopping/hangup.ts'

describe('SIGHUP', () => {
  let signals: EventEmitter
  let heard: string[]
  let forget: () => void
  const hangUp = async () => {
    signals.emit('SIGHUP')
    await new Promise(resolve => process.nextTick(resolve))
    return heard.splice(0)
  }
  beforeEach(() => {
    signals = new EventEmitter()
    heard = []
    forget = onFatalHangup(signals, () => heard.push('stop'))
  })

  it('stops each client of a process without a listener', async () => {
    onFatalHangup(signals, () => heard.push('stop'))
    expect(await hangUp()).to.deep.equal(['stop', 'stop'])
  })

  it('is left to the application while that listens', async () => {
    const reload = () => heard.push('reload')
    signals.on('SIGHUP', reload)
    expect(await hangUp()).to.deep.equal(['reload'])
    signals.off('SIGHUP', reload).once('SIGHUP', reload)
    expect([await hangUp(), await hangUp()]).to.deep.equal([['reload'], ['stop']])
    forget()
    expect(signals.eventNames()).to.deep.equal([])
  })

  it('stops when a listener that acts only alone raises it again', async () => {
    signals.on('SIGHUP', function alone() {
      if (signals.listenerCount('SIGHUP') === 1) signals.off('SIGHUP', alone).emit('SIGHUP')
    })
    expect(await hangUp()).to.deep.equal(['stop'])
  })
})
