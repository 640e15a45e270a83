/** The ends of the steady state that random runs rarely meet. */
import { expect } from 'chai'
import type { LinkId } from '../../../lib/model/ids.ts'
import type { PeerMessage } from '../../../lib/model/messages/messages.ts'
import { zxid } from '../../../lib/model/zxid.ts'
import { Bench } from './core-bench.ts'

/** Three voters, of which 3 leads. Each has a client with its own id. */
class Ensemble extends Bench {
  #cxid = 0

  constructor() {
    super(3)
    this.startAll()
    this.pass(3000)
    for (const id of [1, 2, 3]) this.peer(id).attach(id)
    this.settle()
  }

  write(id: number): void {
    this.peer(id).ask(id, ++this.#cxid, { kind: 'setData', path: '/', data: null, version: -1 })
  }

  hear(to: number, from: number, message: PeerMessage): void {
    this.peer(to).step({ kind: 'message', link: this.peer(to).links.get(from) as LinkId, message })
  }
}

describe('a steady peer', () => {
  it('R8: has no housekeeping in any step of a write', () => {
    const ensemble = new Ensemble()
    const areSteady = () => [1, 2, 3].every(id => ensemble.peer(id).core.isSteady)
    ensemble.write(1)
    const steps = [areSteady()]
    while (ensemble.moveOnce()) steps.push(areSteady())
    expect(steps).to.eql(Array(11).fill(true))
  })

  it('R8: applies what has waited for its log', () => {
    const ensemble = new Ensemble()
    const applied = (id: number) => ensemble.peer(id).core.status.applied
    ensemble.peer(2).diskHeld = true
    for (let count = 0; count < 1100; count++) {
      ensemble.write(1)
      ensemble.settle()
    }
    expect(applied(2)).not.to.eql(applied(3))
    ensemble.peer(2).diskHeld = false
    ensemble.settle()
    expect(applied(2)).to.eql(applied(3))
  })

  it('R8: proposes nothing once its lease has ended', () => {
    const ensemble = new Ensemble()
    const leader = ensemble.peer(3)
    leader.step({ kind: 'leaseRenewed', until: ensemble.time + 1 })
    ensemble.write(3)
    const { logged } = leader.core.status
    ensemble.time += 1
    ensemble.write(3)
    expect(leader.core.status).to.deep.include({ role: 'looking', logged })
  })

  it('R8, Z24: steps down with the first write after its quorum was silent for too long', () => {
    const ensemble = new Ensemble()
    const leader = ensemble.peer(3)
    const { syncLimitTicks, tickMs } = ensemble.options
    ensemble.pass(leader.wakeAt - ensemble.time)
    ensemble.filter = (_from, _to, { kind }) => kind !== 'pong'
    for (let count = 0; count < 2 * syncLimitTicks; count++) {
      // The leader still hears a quorum, which confirms none of its pings.
      ensemble.hear(3, 1, { kind: 'probeAck', stalledMs: 0, diskLow: false })
      ensemble.pass(tickMs / 2)
    }
    expect(leader.core.status.role).to.equal('leading')
    ensemble.time += 1
    ensemble.write(3)
    expect(leader.core.status.role).to.equal('looking')
  })

  it('R8: ends its suspicion of itself with the first acknowledgement', () => {
    const ensemble = new Ensemble()
    const { core } = ensemble.peer(3)
    ensemble.held.add('1 3').add('2 3').add('1 2').add('2 1')
    ensemble.write(3)
    ensemble.pass(5000, () => core.suspects)
    expect(core.suspects).to.equal(true)
    ensemble.hear(3, 1, { kind: 'ack', zxid: core.status.logged })
    expect(core.suspects).to.equal(false)
  })

  it('R8, Z23: has its housekeeping after a message that ends its role or a link', () => {
    const ensemble = new Ensemble()
    ensemble.hear(3, 2, { kind: 'ack', zxid: zxid(1, 99) })
    ensemble.hear(1, 3, { kind: 'commit', zxid: zxid(1, 99) })
    expect([ensemble.peer(3).core.isSteady, ensemble.peer(1).core.status.role]).to.eql([false, 'looking'])
  })
})
