import { expect } from 'chai'
import { op } from '../../../../lib/client/calls/transaction.ts'
import { refused } from '../../../support/refusal.ts'
import { type World, world } from '../world.ts'

async function worldWithMultiRead(): Promise<World> {
  const made = await world()
  made.channel.script = ({ kind }) => (kind === 'multiRead' ? { kind, results: [] } : undefined)
  return made
}

/** Calls a method as JavaScript may: with one argument more than its type has. */
function withOptions<R>(method: (path: string) => R, self: object, options: unknown): R {
  return Reflect.apply(method, self, ['/a', options])
}

describe('options that a call does not have', () => {
  it('are refused, with the option that may be meant', async () => {
    const { zk } = await worldWithMultiRead()
    await zk.create('/a', 'x')
    const options = { fresh: true, signal: undefined }
    const calls: Record<string, () => unknown> = {
      data$: () => withOptions(zk.data$, zk, options),
      exists$: () => withOptions(zk.exists$, zk, options),
      children$: () => withOptions(zk.children$, zk, options),
      subtree$: () => withOptions(zk.subtree$, zk, options),
      memberList$: () => Reflect.apply(zk.memberList$, zk, [options]),
      'op.get': () => zk.multiRead([withOptions(op.get, op, options)]),
      'op.getChildren': () => zk.multiRead([withOptions(op.getChildren, op, options)]),
      'view.get': () => zk.transact(view => withOptions(view.get, view, options)),
      'view.exists': () => zk.transact(view => withOptions(view.exists, view, options)),
      'view.getChildren': () => zk.transact(view => withOptions(view.getChildren, view, options)),
      'view.set': () => zk.transact(view => view.set('/a', 'y', { version: 0, ...options })),
      'view.delete': () => zk.transact(view => view.delete('/a', { version: 0, ...options })),
      close: () => Reflect.apply(zk.close, zk, [options]),
    }
    const advice = (call: string): string => {
      if (call === 'close') return 'It has signal, timeout'
      return ['view.set', 'view.delete'].includes(call) ? 'It has version' : 'Did you mean fresh of Client.get?'
    }
    for (const [name, call] of Object.entries(calls)) {
      const { reason } = await refused(call, 'BAD_ARGUMENTS')
      expect(reason).to.equal(`${name} does not have the options fresh. ${advice(name)}`)
    }
    expect((await zk.get('/a')).value).to.equal('x')
    await zk.close()
  })

  it('do not include the index that `map` passes', async () => {
    const { zk, channel } = await worldWithMultiRead()
    await zk.multiRead(['/', '/a'].map(op.get))
    await zk.close()
    expect(channel.warnings).to.deep.equal([])
  })
})
