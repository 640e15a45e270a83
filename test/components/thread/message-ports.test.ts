import { once } from 'node:events'
import { MessageChannel } from 'node:worker_threads'
import { expect } from 'chai'
import { answerOver, askOver, closeCalls } from '../../../lib/thread/node/blocking-calls.ts'
import { paced } from '../../../lib/thread/node/paced-port.ts'
import { settled } from '../../support/virtual-clock.ts'

describe('the ports between two threads', () => {
  let ports: MessageChannel
  beforeEach(() => {
    ports = new MessageChannel()
  })
  afterEach(() => ports.port1.close())

  it('let the event loop turn although the next message is always there', async () => {
    let messages = 0
    paced(ports.port1).on('message', () => ports.port2.postMessage(++messages))
    ports.port2.postMessage(0)
    await once(ports.port1, 'message')
    await settled()
    expect(messages).to.equal(1)
  })

  it('time out a blocking call, queue no other behind it, and discard its late reply', async () => {
    const state = new Int32Array(new SharedArrayBuffer(4))
    const ask = askOver({ port: ports.port1, state }, 1)
    let asked = 0n
    answerOver({ port: ports.port2, state }, { zxid: () => ++asked })
    for (let call = 0; call < 3; call++) expect(() => ask('zxid')).to.throw('OPERATION_TIMEOUT')
    while (asked === 0n) await settled()
    expect(asked).to.equal(1n)
    expect(() => ask('zxid')).to.throw('OPERATION_TIMEOUT')
    closeCalls({ port: ports.port2, state })
    expect(() => ask('zxid')).to.throw('CLOSED')
  })
})
