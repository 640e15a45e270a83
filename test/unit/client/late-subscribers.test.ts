/** The first value for a new subscriber when others already observe the same znode. */
import { expect } from 'chai'
import type { Observable } from 'rxjs'
import { op } from '../../../lib/client/calls/transaction.ts'
import type { Client } from '../../../lib/client/client.ts'
import type { ChildrenState, DataState, ExistsState, SubtreeState } from '../../../lib/client/streams/streams.ts'
import { errorResponse } from '../../../lib/model/messages/response.ts'
import { record } from '../../support/peers/observations.ts'
import { settled } from '../../support/virtual-clock.ts'
import { closeWorld, failOnUnhandledRejections, type World, world } from './world.ts'

type State = DataState<string> | ExistsState | ChildrenState | SubtreeState<string>

const kinds: Readonly<Record<string, (zk: Client<string>) => Observable<State>>> = {
  data$: zk => zk.data$('/a'),
  exists$: zk => zk.exists$('/a'),
  children$: zk => zk.children$('/a'),
  subtree$: zk => zk.subtree$('/a'),
}

/** Describes what a state contains for `/a`. */
function said(state: State): string {
  if ('znodes' in state) return [...state.znodes].map(([path, { value }]) => `${path}=${value}`).join()
  if (!state.exists) return 'none'
  return 'children' in state ? `children ${state.children}` : `version ${state.stat.version}`
}

describe('a late subscriber', () => {
  failOnUnhandledRejections()
  let w: World
  beforeEach(async () => {
    w = await world()
    w.ensemble.create('/a', '1')
    w.ensemble.create('/b', '1')
  })
  afterEach(() => closeWorld(w))
  const reads = (): number => w.channel.kinds.filter(kind => /^get|^exists/.test(kind)).length

  for (const [kind, observe] of Object.entries(kinds)) {
    describe(`to ${kind}`, () => {
      it('C4: gets no state older than a write that was acknowledged to its session', async () => {
        const first = record(observe(w.zk))
        await settled()
        await w.zk.multi([op.set('/a', '2'), op.create('/a/c', '')])
        const second = record(observe(w.zk))
        await settled()
        expect(first.values.length).to.be.greaterThan(1)
        expect(second.values.map(said)).to.deep.equal([said(first.values.at(-1)!)])
      })
      it('C5: gets a state as new as anything that its session has read', async () => {
        record(observe(w.zk))
        await settled()
        w.ensemble.set('/b', '2')
        const seen = await w.zk.sync()
        const second = record(observe(w.zk))
        await settled()
        expect(second.values.length).to.equal(1)
        expect(second.values[0]!.zxid >= seen, `${second.values[0]!.zxid} after ${seen}`).to.equal(true)
      })
      it('costs no read of its own: a thousand of them share one', async () => {
        record(observe(w.zk))
        await settled()
        await w.zk.set('/b', '2')
        const before = reads()
        const others = Array.from({ length: 1000 }, () => record(observe(w.zk)))
        await settled()
        expect(reads() - before).to.be.at.most(1)
        expect(new Set(others.map(({ values }) => values.length))).to.deep.equal(new Set([1]))
      })
      it('gets the last state at once while its client is cut off', async () => {
        const first = record(observe(w.zk))
        await settled()
        await w.zk.set('/b', '2')
        w.channel.cut()
        await settled()
        const second = record(observe(w.zk))
        expect(second.values.map(state => [said(state), state.stale])).to.deep.equal([[said(first.values[0]!), true]])
      })
      it('C4: waits for the next connection when the last one ended before a change was read', async () => {
        const first = record(observe(w.zk))
        await settled()
        w.channel.script = request => (/^get|^exists/.test(request.kind) ? 'silence' : undefined)
        await w.zk.multi([op.set('/a', '2'), op.create('/a/c', '')])
        w.channel.cut()
        await settled()
        const second = record(observe(w.zk))
        await settled()
        expect(second.values).to.deep.equal([])
        w.channel.script = () => undefined
        await w.clock.advance(1000)
        expect(second.values.map(said)).to.deep.equal([said(first.values.at(-1)!)])
      })
      it('C4: waits while the peer refuses the watch, since no event reports changes', async () => {
        w.channel.script = request => (request.kind === 'addWatch' ? errorResponse('THROTTLED_OP') : undefined)
        record(observe(w.zk))
        await settled()
        await w.zk.multi([op.set('/a', '2'), op.create('/a/c', '')])
        w.channel.cut()
        await settled()
        const second = record(observe(w.zk))
        expect(second.values).to.deep.equal([])
        w.channel.script = () => undefined
        await w.clock.advance(1000)
        expect(second.values.length).to.equal(1)
      })
    })
  }
})
