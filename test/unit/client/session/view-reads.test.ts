/** C18: work that outlasts the function of a transaction may fail unseen, so nothing of it is committed. */
import { expect } from 'chai'
import type { TransactionView } from '../../../../lib/client/calls/transaction-view.ts'
import { json } from '../../../../lib/client/values/codec.ts'
import { contents } from '../../../support/fake-channel.ts'
import { refused, rejectionOf } from '../../../support/refusal.ts'
import { closeWorld, failOnUnhandledRejections, type World, world } from '../world.ts'

type View = TransactionView<string>

describe('a function of transact that returns before its work has ended', () => {
  failOnUnhandledRejections()
  const PATHS = ['/ann', '/bob']
  const UNCHANGED = ['1', '1']
  let w: World
  const stored = () => PATHS.map(path => contents(w.ensemble, '/').get(path))
  const double = (view: View) => async (path: string) => view.set(path, (await view.get(path))!.repeat(2))
  beforeEach(async () => {
    w = await world()
    for (const path of PATHS) w.ensemble.create(path, '1')
  })
  afterEach(() => closeWorld(w))

  const late: Record<string, (view: View) => unknown> = {
    'writes after its reads': view => PATHS.forEach(double(view)),
    'throws after a read, beside a write of the function': view => {
      view.set('/ann', '2')
      view
        .get('/bob')
        .then(() => expect.fail('sold out'))
        .catch(() => undefined)
    },
    'waits for something else after a read of its own write': async view => {
      view.set('/ann', '2')
      void (async () => {
        await view.get('/ann')
        await new Promise(() => undefined)
      })()
    },
    'writes many promises after a read that the function has awaited too': async view => {
      const read = view.get('/ann')
      const long = Array.from({ length: 50 }).reduce<Promise<unknown>>(last => last.then(), read)
      void long.then(() => view.set('/bob', '2'))
      await read
    },
  }
  for (const [name, decide] of Object.entries(late))
    it(`C18: is refused if that work ${name}`, async () => {
      const { message } = await refused(w.zk.transact(decide), 'BAD_ARGUMENTS', 'not-applied')
      expect([message.includes('not forEach'), stored()]).to.deep.equal([true, UNCHANGED])
    })

  it('is not refused without writes', async () => {
    const first = await w.zk.transact(view => Promise.race(PATHS.map(path => view.get(path))))
    await w.zk.transact(view => PATHS.forEach(async path => void (await view.get(path))))
    expect(first).to.equal('1')
  })

  it('is not refused for a read that nothing waits for, even one that fails', async () => {
    w.ensemble.create('/half', '{')
    await w.zk.transact(async view => {
      await double(view)('/ann')
      void view.get('/bob')
      void view.withCodec(json).get('/half')
      view.exists('/').catch(() => undefined)
    })
    expect(stored()).to.deep.equal(['11', '1'])
  })

  it('has the promises that it returns awaited, and writes nothing if one is rejected', async () => {
    const failing = w.zk.transact(view => [double(view)('/ann'), view.get('/bob').then(() => expect.fail('sold out'))])
    expect([(await rejectionOf(failing)).message, stored()]).to.deep.equal(['sold out', UNCHANGED])
    await w.zk.transact(view => PATHS.map(double(view)))
    expect(stored()).to.deep.equal(['11', '11'])
  })

  it('is refused before its call if it is a generator function', async () => {
    const decide = function* (view: View) {
      yield view.set('/ann', '2')
    }
    await refused(() => w.zk.transact(decide), 'BAD_ARGUMENTS')
  })
})
