import { expect } from 'chai'
import { Bench } from '../core-bench.ts'
import { create } from '../pipeline/pipeline-world.ts'

function ensemble(): Bench {
  const bench = new Bench(3)
  bench.startAll()
  bench.pass(1000, () => bench.serving(1, 2, 3))
  for (const id of [1, 3]) bench.peer(id).attach(7)
  bench.settle()
  return bench
}

describe('a peer that has stalled', () => {
  for (const [id, role] of [
    [3, 'leading'],
    [1, 'following'],
  ] as const) {
    it(`C14, Z24: answers no read on the basis of a role that has timed out meanwhile, ${role}`, () => {
      const bench = ensemble()
      const peer = bench.peer(id)
      expect(peer.core.status.role).to.equal(role)
      bench.time += 8000
      peer.ask(7, 1, { kind: 'exists', path: '/', watch: false })
      expect(peer.replies(7), 'within syncLimit').to.deep.equal(['1 reply'])
      bench.time += 60_000
      peer.ask(7, 2, { kind: 'exists', path: '/', watch: false })
      expect(peer.replies(7)).to.not.include('2 reply')
      expect(peer.core.status.serving).to.equal(false)
    })
  }
})

describe('the pong from which a learner may renew its leases', () => {
  it('S12: is a late one only once a quorum has answered a later ping', () => {
    const bench = new Bench(3, 1)
    bench.startAll()
    bench.pass(2000)
    const lags: number[] = []
    bench.filter = (_from, to, message) => {
      if (to === 4 && message.kind === 'ping') lags.push(message.number - message.heard)
      return true
    }
    for (const delayMs of [400, 600, 600, 600, 400, 400]) {
      bench.held.add('4 3')
      const pings = lags.length
      bench.pass(1000, () => lags.length > pings)
      bench.pass(delayMs)
      bench.held.clear()
      bench.settle()
    }
    expect(lags).to.deep.equal([1, 1, 2, 2, 2, 1])
  })

  it('S12: is none before the leader is established, and the leader renews none either', () => {
    const bench = ensemble()
    bench.peer(2).attach(7)
    bench.pass(3000)
    const heldUntil = (id: number) => {
      const { core } = bench.peer(id)
      return core.heldUntil([...core.attached()][0]!.session, bench.time)
    }
    const before = [1, 2].map(heldUntil)
    bench.filter = (_from, _to, { kind }) => kind !== 'ackNewLeader'
    for (const id of [1, 2]) bench.unlink(id, 3)
    bench.pass(3000)
    expect(bench.peer(2).core.status).to.include({ role: 'leading', phase: 'synchronization' })
    expect([1, 2].map(heldUntil)).to.deep.equal(before)
  })
})

describe('a leader that closes', () => {
  it('R3: hands over under a load that never pauses, and proposes nothing more', () => {
    const bench = ensemble()
    const leader = bench.peer(3)
    let cxid = 0
    const write = () => {
      cxid += 1
      bench.peer(1).ask(7, cxid, create(`/n${cxid}`).request)
    }
    // Keeps writes in flight, so that everything is never committed at once.
    const go = (moves: number) => {
      for (let n = 0; n < moves && !leader.stopped; n += 1) {
        write()
        for (let m = 0; m < 4; m += 1) bench.moveOnce()
      }
    }
    go(100)
    leader.step({ kind: 'close' })
    go(500)
    expect(leader.stopped).to.equal(true)
    expect(leader.core.status.committed).to.deep.equal(leader.core.status.logged)
  })
})
