/** `subtree$` over a scripted channel, while transfers keep the sum of some accounts at zero. */
import { expect } from 'chai'
import type { SubtreeState } from '../../../../lib/client/streams/streams.ts'
import { errorResponse } from '../../../../lib/model/messages/response.ts'
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import { record } from '../../../support/peers/observations.ts'
import { settled } from '../../../support/virtual-clock.ts'
import { closeWorld, failOnUnhandledRejections, type World, world } from '../world.ts'

const sumOf = ({ znodes }: SubtreeState<string>): number =>
  [...znodes.values()].reduce((sum, { value }) => sum + Number(value), 0)

describe('the states of subtree$', () => {
  failOnUnhandledRejections()
  let w: World
  let balances: number[]
  let random: SeededRandom
  beforeEach(async () => {
    w = await world()
    random = new SeededRandom(1, 'transfers')
  })
  afterEach(() => closeWorld(w))

  function openAccounts(count: number): void {
    balances = Array.from({ length: count }, () => 0)
    w.ensemble.create('/bank', '0')
    for (const at of balances.keys()) w.ensemble.create(`/bank/${at}`, '0')
  }

  function transfer(): void {
    const from = random.below(balances.length)
    const steps = [from, (from + 1) % balances.length].map((at, isPayee) => {
      balances[at]! += isPayee ? 1 : -1
      const data = new TextEncoder().encode(`${balances[at]}`)
      return { kind: 'setData', path: `/bank/${at}`, data, version: -1 } as const
    })
    w.ensemble.write({ kind: 'multi', steps })
  }

  /** Each batch of reads is answered after some further transfers. */
  async function whileBusy(batches: number, transfers: number, each = (): void => undefined): Promise<void> {
    w.channel.hold()
    for (let batch = 0; batch < batches; batch++) {
      for (let count = 0; count < transfers; count++) transfer()
      w.channel.release()
      w.channel.hold()
      await settled()
      each()
    }
  }

  it('W20: have all of a transaction or none of it', async () => {
    openAccounts(2)
    const states = record(w.zk.subtree$('/bank'))
    for (let count = 0; count < 5; count++) {
      await settled()
      transfer()
    }
    await settled()
    expect(states.values.map(state => [sumOf(state), state.stale])).to.deep.equal(Array(6).fill([0, false]))
  })

  it('W20: have all ephemeral znodes of a session or none', async () => {
    const other = w.ensemble.openSession()
    const mode = { ephemeral: true, sequential: false }
    for (const path of ['/a', '/b', '/c'])
      w.ensemble.perform({ kind: 'create', path, data: null, acl: [], mode }, other)
    const states = record(w.zk.subtree$('/'))
    await settled()
    w.ensemble.expire(other)
    await settled()
    expect(states.values.map(({ znodes }) => znodes.size)).to.deep.equal([4, 1])
  })

  it('W20: keep coming under writes that never pause, also for late subscribers', async () => {
    openAccounts(20)
    const states = record(w.zk.subtree$('/bank'))
    const late: { readonly seen: number; readonly states: typeof states }[] = []
    await whileBusy(60, 5, () => late.push({ seen: w.ensemble.counter, states: record(w.zk.subtree$('/bank')) }))
    expect(states.values.length).to.be.above(8)
    expect(new Set(states.values.map(state => `${sumOf(state)} ${state.stale}`))).to.deep.equal(new Set(['0 false']))
    for (const { seen, states } of late.slice(0, 45))
      expect(Number(states.values[0]!.zxid & 0xffffn), 'C5').to.be.at.least(seen)
  })

  it('W20: are whole if the writes keep hitting other znodes', async () => {
    openAccounts(250)
    const states = record(w.zk.subtree$('/bank'))
    await settled()
    await whileBusy(20, 15)
    expect(states.values.length).to.be.above(3)
    expect(new Set(states.values.map(state => `${sumOf(state)} ${state.stale}`))).to.deep.equal(new Set(['0 false']))
  })

  it('cost no read of an unchanged znode while only a few keep changing', async () => {
    openAccounts(2)
    w.ensemble.create('/bank/idle', '0')
    record(w.zk.subtree$('/bank'))
    await settled()
    const before = w.channel.sent.length
    await whileBusy(20, 3)
    expect(JSON.stringify(w.channel.sent.slice(before)))
      .to.include('multiRead')
      .and.not.include('idle')
  })

  it('W20: are whole without a read of the large znodes beside the busy ones', async () => {
    openAccounts(250)
    for (let at = 0; at < 50; at++) w.ensemble.create(`/bank/document-${at}`, '0'.repeat(1000))
    const states = record(w.zk.subtree$('/bank'))
    await settled()
    const before = w.channel.sent.length
    await whileBusy(20, 15)
    expect(JSON.stringify(w.channel.sent.slice(before)).includes('document')).to.equal(false)
    expect(states.values.length).to.be.above(3)
    expect(new Set(states.values.map(state => `${sumOf(state)} ${state.stale}`))).to.deep.equal(new Set(['0 false']))
  })

  it('W20: are stale if the server refuses to read the znodes together, until the writes pause', async () => {
    openAccounts(20)
    w.channel.script = ({ kind }) =>
      kind === 'multiRead' ? { kind: 'failed', code: 'ANSWER_TOO_LARGE', outcome: 'not-applied' } : undefined
    const states = record(w.zk.subtree$('/bank'))
    // With few transfers, two rounds may share no account, and then give an exact state.
    await whileBusy(60, 20)
    expect(states.values.filter(({ stale }) => stale).length).to.be.above(3)
    w.channel.release()
    await settled()
    expect(states.values.filter(state => !state.stale && sumOf(state) !== 0)).to.deep.equal([])
    expect([states.values.at(-1)!.stale, states.ends]).to.deep.equal([false, []])
  })

  it('do not take an unreadable znode of a multiRead for a deleted one', async () => {
    openAccounts(4)
    w.channel.script = request =>
      request.kind === 'multiRead'
        ? { kind: 'multiRead', results: request.steps.map(() => errorResponse('NO_AUTH')) }
        : undefined
    const states = record(w.zk.subtree$('/bank'))
    await whileBusy(12, 5)
    expect([states.values.filter(({ znodes }) => znodes.size < 5), states.ends]).to.deep.equal([[], ['NO_AUTH']])
  })

  it('W20: are not made of reads while the peer refuses the watch', async () => {
    openAccounts(2)
    w.channel.script = ({ kind }) => {
      if (kind === 'getData') transfer()
      return kind === 'addWatch' ? errorResponse('THROTTLED_OP') : undefined
    }
    const states = record(w.zk.subtree$('/bank'))
    await w.clock.advance(1000)
    expect(states.values).to.deep.equal([])
    w.channel.script = () => undefined
    await w.clock.advance(2000)
    expect(states.values.map(sumOf)).to.deep.equal([0])
  })

  it('are each a Map of their own, which later changes leave alone', async () => {
    openAccounts(2)
    const states = record(w.zk.subtree$('/bank'))
    await settled()
    w.ensemble.delete('/bank/0')
    await settled()
    expect(states.values.map(({ znodes }) => znodes instanceof Map && znodes.size)).to.deep.equal([3, 2])
  })
})
