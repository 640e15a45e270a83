import { expect } from 'chai'
import { op } from '../../../../lib/client/calls/transaction.js'
import { type World, world } from '../world.js'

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
  it('get one warning for each call, and the call goes on', async () => {
    const { zk, channel } = await worldWithMultiRead()
    await zk.create('/a', 'x')
    const options = { fresh: true, signal: undefined }
    for (const method of [zk.data$, zk.data$, zk.exists$, zk.children$, zk.subtree$])
      withOptions<unknown>(method, zk, options)
    await zk.multiRead([withOptions(op.get, op, options), withOptions(op.getChildren, op, options)])
    await zk.transact(async view => {
      for (const method of [view.get, view.exists, view.getChildren]) await withOptions<unknown>(method, view, options)
      view.set('/a', 'y', { version: 0, ...options })
      view.delete('/a', { version: 1, ...options })
    })
    Reflect.apply(zk.memberList$, zk, [options])
    await Reflect.apply(zk.close, zk, [options])
    const calls = [
      ...['data$', 'exists$', 'children$', 'subtree$', 'op.get', 'op.getChildren'],
      ...['view.get', 'view.exists', 'view.getChildren', 'view.set', 'view.delete', 'memberList$', 'close'],
    ]
    const advice = (call: string): string => {
      if (call === 'close') return 'It has signal, timeout'
      return ['view.set', 'view.delete'].includes(call) ? 'It has version' : 'Did you mean fresh of Client.get?'
    }
    expect(channel.warnings).to.deep.equal(
      calls.map(call => `${call} does not have these options, and ignores them. ${advice(call)}: fresh`),
    )
  })

  it('do not include the index that `map` passes', async () => {
    const { zk, channel } = await worldWithMultiRead()
    await zk.multiRead(['/', '/a'].map(op.get))
    await zk.close()
    expect(channel.warnings).to.deep.equal([])
  })
})
