/** What holds for every call: order, limits, and the check of its arguments. */

import { expect } from 'chai'
import { type Client, json, op, raw, text } from '../../../../lib/index.ts'
import { record, resultOf, upTo } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'
import { suite } from '../suite.ts'

/** Expects that a call rejects, and that the stack of its error names the function that awaited it. */
async function expectCallerIn(call: () => Promise<unknown>): Promise<void> {
  async function loadPrices(): Promise<void> {
    await call()
  }
  const stack = await loadPrices().catch((error: Error) => error.stack)
  expect(stack, String(call)).to.include('loadPrices')
}

export const callsSuite = suite('Client, calls', ({ bench, it, simulated, beforeEach }) => {
  let zk: Client<string>
  let other: Client<string>
  beforeEach(async () => {
    zk = await bench.client(1, { codec: text })
    other = await bench.client(2, { codec: text })
  })

  it('C2: applies and answers calls in their order, also failed ones and those past inFlightMax', async () => {
    const narrow = await bench.client(1, { codec: text, inFlightMax: 50 })
    await narrow.create('/a')
    const answers: unknown[] = []
    const calls = upTo(200).flatMap(n => [
      narrow.set('/a', `${n}`).then(({ version }) => answers.push(version)),
      narrow.create('/a').catch(({ code }) => answers.push(code)),
      narrow.get('/a').then(({ value }) => answers.push(value)),
    ])
    await Promise.all(calls)
    expect(answers).to.deep.equal(upTo(200).flatMap(n => [n, 'NODE_EXISTS', `${n}`]))
  })

  simulated('C2: keeps a write behind a read that waits after a stall of its peer', async ensemble => {
    const stall = async () => {
      ensemble.pause(1)
      await bench.advance(1_200)
      ensemble.resume(1)
      await bench.advance(0.01)
    }
    await zk.create('/a', 'old')
    await stall()
    const calls = Promise.all([zk.get('/a'), zk.set('/a', 'new')])
    await bench.advance(0.01)
    await stall()
    expect((await calls)[0].value).to.equal('old')
  })

  it('W1: delivers an event before any answer that reflects its change', async () => {
    await zk.create('/a')
    const events = record(zk.events$('/a'))
    await bench.settle()
    for (const n of upTo(20)) {
      await other.set('/a', `${n}`)
      await zk.get('/a', { fresh: true })
      expect(events.values).to.have.length(n)
    }
  })

  it('is not affected by later changes of the bytes that it got or returned', async () => {
    const bytes = zk.withCodec(raw)
    const given = Uint8Array.of(0, 255, 2)
    const creating = bytes.create('/a', given)
    given.fill(7)
    await creating
    const { value } = await bytes.get('/a')
    value!.fill(8)
    expect([[...given], [...(await bytes.get('/a')).value!]]).to.deep.equal([
      [7, 7, 7],
      [0, 255, 2],
    ])
  })

  it('rejects wrong paths and options, and throws them for streams', async () => {
    for (const path of ['', 'a', '/a/', '//', '/a/../b', '/a\0', 7] as string[]) {
      for (const method of ['create', 'get', 'exists', 'delete', 'getChildren', 'getAcl', 'sync', 'mirror'] as const)
        await refused(zk[method](path), 'BAD_ARGUMENTS', 'not-applied')
      for (const method of ['data$', 'exists$', 'children$', 'subtree$', 'events$', 'changes$'] as const)
        expect(() => zk[method](path), `${method} ${path}`).to.throw('BAD_ARGUMENTS')
    }
    await refused(zk.get('/', { timeoutMs: 5 } as never), 'BAD_ARGUMENTS')
    await refused(bench.client(1, { timeout: -1 }), 'BAD_OPTIONS')
  })

  it('sends nothing for a signal that has aborted, or past pendingCallsMax', async () => {
    const narrow = await bench.client(1, { pendingCallsMax: 2 })
    await refused(narrow.create('/c', undefined, { signal: AbortSignal.abort() }), 'ABORTED', 'not-applied')
    const calls = ['/a', '/b', '/c'].map(path => resultOf(narrow.create(path)))
    expect(await Promise.all(calls)).to.deep.equal(['/a', '/b', 'OVERLOADED'])
    expect(await narrow.exists('/c')).to.equal(undefined)
  })

  it('L2: settles by timeout or signal while it is cut off, and then recovers', { faults: [3] }, async () => {
    const far = await bench.client(3, { codec: text, sessionTimeoutMs: 40_000 })
    await far.create('/a', 'x', { ephemeral: true })
    bench.cut(3)
    const giving = new AbortController()
    const aborted = refused(far.set('/a', 'y', { signal: giving.signal }), 'ABORTED', 'unknown')
    await refused(far.set('/a', 'z', { timeout: 300 }), 'CONNECTION_LOSS', 'unknown')
    giving.abort('enough')
    expect((await aborted).cause).to.equal('enough')
    bench.heal()
    await bench.settle()
    expect((await far.set('/a', 'last')).ephemeralOwner).to.equal(far.session.id)
    expect((await zk.get('/a', { fresh: true })).value).to.equal('last')
  })

  it('names the caller in the stack of a refused call', async () => {
    await zk.create('/a/b', 'no JSON', { parents: true })
    const calls = [
      () => zk.get('/missing'),
      () => zk.get('/missing', { fresh: true }),
      () => zk.at('/a/b', json).get(),
      () => zk.at('/missing').update(() => 'x'),
      () => zk.create('/a'),
      () => zk.create('/a/b', 'x', { parents: true }),
      () => zk.delete('/missing', { recursive: true }),
      () => zk.multi([op.create('no path')]),
      () => zk.multi([op.delete('/a')]),
      () => zk.transact(view => view.create('/a')),
      () => zk.transact(view => view.withCodec(json).get('/a/b')),
      () => zk.walk('/missing').next(),
      () => zk.at('/a').set('x', { signal: AbortSignal.abort() }),
      () => zk.getAt('/a', -1n),
      () => zk.addAuth('unknown', 'x'),
      () => zk.at('/a').get(),
      () => zk.mirror('/a'),
    ]
    for (const call of calls) await expectCallerIn(call)
  })

  it('names the caller in the stack of a call that is not answered', { faults: [3] }, async () => {
    const far = await bench.client(3, { codec: text, sessionTimeoutMs: 40_000 })
    await far.create('/a')
    const limit = { timeout: 300 }
    await expectCallerIn(() => far.update('/a', () => new Promise<string>(() => undefined), limit))
    bench.cut(3)
    const calls = [() => far.set('/a', 'x', limit), () => far.get('/a', { ...limit, fresh: true })]
    await Promise.all(calls.map(expectCallerIn))
    bench.heal()
  })

  it('C2: does not let a read that is answered at once overtake a failed call', async () => {
    const answers: string[] = []
    const read = zk.create('/a').then(() => zk.get('/a').then(() => answers.push('read')))
    await Promise.all([zk.create('/a').catch(() => answers.push('failure')), read])
    expect(answers).to.deep.equal(['failure', 'read'])
  })
})
