import { expect } from 'chai'
import { filter, firstValueFrom } from 'rxjs'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import { MemoryStore } from '../../../lib/store/memory-store.ts'
import { type ProcessLocks, withLocks } from '../../../lib/store/process-locks.ts'
import { relayedLock, serveLock } from '../../../lib/thread/relayed-lock.ts'
import { Heard } from '../../support/refusal.ts'
import { TwoThreads } from './two-threads.ts'

const signal = new AbortController().signal

describe("the lock of a store, in the application's thread", () => {
  let two: TwoThreads
  let calls: string[]
  beforeEach(async () => {
    two = await TwoThreads.open()
    calls = []
  })
  afterEach(() => two.run(two.peer.close()))

  function storeInThread({ failures = 0 } = {}) {
    const locks: ProcessLocks = {
      hold: async () => (calls.push('hold') > failures ? 'own' : Promise.reject(new Error('the disk is full'))),
      stateOf: async () => 'missing',
      close: async () => void calls.push('close'),
    }
    serveLock(two.mailbox, locks)
    return withLocks(new MemoryStore().open(), locks, relayedLock(two.peerMailbox), new Heard())
  }

  it('stays when the peer closes its store', async () => {
    const store = storeInThread()
    expect(await two.run(store.processes!.register(signal))).to.equal('own')
    await store.close!()
    await two.advance(100)
    expect(calls).to.deep.equal(['hold'])
  })

  it('is tried again after a failure', async () => {
    const { processes } = storeInThread({ failures: 1 })
    expect(await two.run(processes!.register(signal)).catch(String)).to.include('the disk is full')
    expect(await two.run(processes!.register(signal))).to.equal('own')
  })

  it('delays no read while the application is blocked, and is then checked once', async () => {
    const store = storeInThread()
    two.blocked = true
    await two.run(store.processes!.register(signal))
    for (let count = 0; count < 5; count++) await two.run(store.read('record', signal))
    two.blocked = false
    await two.advance(100)
    expect(calls).to.deep.equal(['hold', 'hold'])
  })

  it('outlasts the lease of a client that is between two attachments when the thread ends', async () => {
    const zk = await two.client()
    const session = await internalsOf(zk).nextSession({})
    two.peerMailbox.send({ kind: 'detached', id: 1, code: 'CONNECTION_LOSS', taken: undefined })
    await two.run(firstValueFrom(zk.state$.pipe(filter(state => state === 'connecting'))))
    expect(session.heldUntil).to.be.above(two.clock.now())
    two.channels.end()
    expect(session.heldUntil).to.be.below(two.clock.now())
  })
})
