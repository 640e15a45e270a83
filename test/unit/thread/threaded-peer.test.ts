import { expect } from 'chai'
import { storageFailed } from '../../../lib/host/log/storage-failure.ts'
import { OpenedPeer } from '../../../lib/host/peer.ts'
import { type StatusReport, ZooKeeperError } from '../../../lib/index.ts'
import { blockingCause } from '../../../lib/model/health-causes.ts'
import { servePeer } from '../../../lib/thread/peer-server.ts'
import { ThreadedPeer } from '../../../lib/thread/threaded-peer.ts'
import { TwoThreads } from './two-threads.ts'

describe('a peer whose thread answers no blocking call', () => {
  let two: TwoThreads
  let peer: OpenedPeer
  let statuses: StatusReport[]
  let listeners: (() => void)[]

  beforeEach(async () => {
    two = await TwoThreads.open()
    const { mailbox, options, clock } = two
    const { host } = two.peer
    const onChange = host.onChange.bind(host)
    listeners = []
    host.onChange = listener => {
      listeners.push(listener)
      return onChange(listener)
    }
    const ended = servePeer(two.peerMailbox, two.peer, options).then(() => ({}))
    const ask = () => {
      throw new ZooKeeperError('OPERATION_TIMEOUT', 'no answer')
    }
    mailbox.on({
      opened: opened => {
        const threaded = new ThreadedPeer({ mailbox, ask, ended }, opened, { ...options, clock, loggerFailure() {} })
        peer = new OpenedPeer(threaded, options)
      },
    })
    await two.advance(1000)
    statuses = []
    peer.status$.subscribe(status => statuses.push(status))
  })

  it('is not healthy and does not serve', () => {
    expect(peer.status).to.include({ role: 'leading', serving: false })
    expect(peer.health()).to.deep.equal({
      ok: false,
      safeToStop: false,
      whyNotSafeToStop: 'not serving: OPERATION_TIMEOUT: no answer',
      reasons: ['not serving: OPERATION_TIMEOUT: no answer'],
      causes: [blockingCause('thread-silent', 'not serving: OPERATION_TIMEOUT: no answer')],
    })
  })

  it('keeps a bounded number of statuses for a blocked application, and then the latest', async () => {
    two.blocked = true
    for (let change = 0; change < 5000; change++) listeners[0]!()
    await two.outsider()
    two.blocked = false
    await two.advance(200)
    expect(statuses.length).to.be.within(900, 1002)
    expect(statuses.slice(-2).map(({ clients }) => clients)).to.deep.equal([0, 1])
  })

  it('reports its failure with the code, and ends its clients', async () => {
    const zk = await two.run(peer.client())
    two.peer.host.push(storageFailed(new Error('the disk is gone')))
    await two.advance(200)
    expect(statuses.at(-1)!.error).to.be.instanceOf(ZooKeeperError).and.include({ code: 'STORAGE_FAILED' })
    expect(peer.health().reasons[0]).to.match(/^failed: .*the disk is gone/)
    expect(await peer.client().catch(({ code }) => code)).to.equal('STORAGE_FAILED')
    expect(await zk.get('/').catch(({ code }) => code)).to.equal('CLOSED')
    await peer.close()
  })
})
