/** C18: a transaction is atomic. A fake ensemble lets other clients write between two of its steps. */

import { expect } from 'chai'
import type { TransactionView } from '../../../../lib/client/calls/transaction-view.ts'
import { type Client, openClient } from '../../../../lib/client/client.ts'
import { json, text } from '../../../../lib/client/values/codec.ts'
import { ZooKeeperError } from '../../../../lib/model/errors.ts'
import { contents, FakeChannel } from '../../../support/fake-channel.ts'
import { refused } from '../../../support/refusal.ts'
import { settled } from '../../../support/virtual-clock.ts'
import { failOnUnhandledRejections, steady, type World, world } from '../world.ts'

type View = TransactionView<string>

describe('transact', () => {
  failOnUnhandledRejections()
  let w: World
  /** The znodes as text. */
  const tree = (): Record<string, string | undefined> => Object.fromEntries(contents(w.ensemble, '/'))
  const multis = (): number => w.channel.kinds.filter(kind => kind === 'multi').length

  beforeEach(async () => {
    w = await world()
    w.ensemble.create('/ann', '10')
    w.ensemble.create('/bob', '20')
  })
  afterEach(async () => {
    await w.zk.close()
    await settled()
    expect(w.clock.pending, 'timers left').to.equal(0)
  })

  const move = async (view: View): Promise<string> => {
    const [ann, bob] = [Number(await view.get('/ann')), Number(await view.get('/bob'))]
    view.set('/ann', `${ann - 1}`)
    view.set('/bob', `${bob + 1}`)
    return `${ann} ${bob}`
  }

  it('writes everything in one multi, and resolves with what the function returns', async () => {
    expect(await w.zk.transact(move)).to.equal('10 20')
    expect(tree()).to.include({ '/ann': '9', '/bob': '21' })
    expect(w.channel.kinds.slice(-3)).to.deep.equal(['getData', 'getData', 'multi'])
  })

  it('sees its own writes, and writes nothing before its end', async () => {
    const seen = await w.zk.transact(async view => {
      view.create('/box')
      view.create('/box/b', 'new')
      view.create('/box/a')
      view.set('/ann', 'set')
      view.delete('/bob')
      const all = [await view.get('/box/b'), await view.get('/ann'), await view.get('/bob'), await view.get('/box/a')]
      const there = [await view.exists('/box'), await view.exists('/bob'), await view.exists('/ann')]
      const children = [await view.getChildren('/box'), await view.getChildren('/')]
      expect(tree()).to.include({ '/ann': '10', '/bob': '20' }).and.not.have.property('/box')
      return [all, there, children]
    })
    expect(seen).to.deep.equal([
      ['new', 'set', undefined, undefined],
      [true, false, true],
      [
        ['a', 'b'],
        ['ann', 'box'],
      ],
    ])
    expect(tree()).to.deep.equal({
      '/': undefined,
      '/ann': 'set',
      '/box': undefined,
      '/box/a': undefined,
      '/box/b': 'new',
    })
  })

  /** What a function may read, and a change by another client that makes it run again. */
  const conflicts: Readonly<Record<string, [(view: View) => Promise<unknown>, (w: World) => void, unknown[]]>> = {
    'a value': [view => view.get('/ann'), w => w.ensemble.set('/ann', '11'), ['10', '11']],
    'a value of a znode that was created again': [
      view => view.get('/ann'),
      ({ ensemble }) => {
        ensemble.delete('/ann')
        ensemble.create('/ann', 'another')
      },
      ['10', 'another'],
    ],
    'that a znode is missing': [view => view.get('/new'), w => w.ensemble.create('/new', 'x'), [undefined, 'x']],
    'that there is no znode': [view => view.exists('/new'), w => w.ensemble.create('/new'), [false, true]],
    'that there is a znode': [view => view.exists('/ann'), w => w.ensemble.delete('/ann'), [true, false]],
    'a list of children': [
      view => view.getChildren('/'),
      w => w.ensemble.create('/new'),
      [
        ['ann', 'bob'],
        ['ann', 'bob', 'new'],
      ],
    ],
    'the children of a missing znode': [
      view => view.getChildren('/new'),
      ({ ensemble }) => {
        ensemble.create('/new')
        ensemble.create('/new/a')
      },
      [[], ['a']],
    ],
  }
  for (const [what, [read, change, expected]] of Object.entries(conflicts))
    for (const kind of ['writes', 'only reads', 'throws'])
      it(`C18: runs again if it has read ${what}, which changes, and it ${kind}`, async () => {
        const seen: unknown[] = []
        const call = w.zk.transact(async view => {
          seen.push(await read(view))
          if (seen.length === 1) change(w)
          if (kind === 'writes') view.set('/bob', `${seen.length}`)
          if (kind === 'throws') throw new Error(`of run ${seen.length}`)
          return seen.length
        })
        const result = await call.catch((error: Error) => error.message)
        expect(result).to.equal(kind === 'throws' ? 'of run 2' : 2)
        expect(seen).to.deep.equal(expected)
        expect(tree()['/bob']).to.equal(kind === 'writes' ? '2' : '20')
      })

  it('commits beside a read that only a finally follows', async () => {
    let hasEnded = false
    await w.zk.transact(view => {
      void view.get('/ann').finally(() => (hasEnded = true))
      view.set('/bob', '21')
    })
    expect([hasEnded, tree()['/bob']]).to.deep.equal([true, '21'])
  })

  it('commits nothing if code waits for a read behind a finally, or if that uses the view', async () => {
    const others = [
      (view: View) => view.get('/ann').finally(() => view.set('/ann', '11')),
      async (view: View) => void (await view.get('/ann').finally(() => undefined)),
    ]
    for (const other of others) {
      const call = w.zk.transact(view => {
        void other(view)
        view.set('/bob', '21')
      })
      await refused(call, 'BAD_ARGUMENTS')
    }
    expect(tree()).to.include({ '/ann': '10', '/bob': '20' })
  })

  it('does not run again for what it has not read', async () => {
    let runs = 0
    await w.zk.transact(async view => {
      runs += 1
      await view.get('/ann')
      w.ensemble.create('/ann/child')
      w.ensemble.set('/bob', '21')
      view.set('/bob', '22')
    })
    expect([runs, tree()['/bob']]).to.deep.equal([1, '22'])
  })

  it('reads each znode once in a run', async () => {
    const seen: unknown[] = []
    await w.zk.transact(async view => {
      seen.push(await view.get('/ann'))
      if (seen.length === 1) w.ensemble.set('/ann', '11')
      seen.push(await view.get('/ann'))
    })
    expect(seen).to.deep.equal(['10', '10', '11', '11'])
  })

  it('rejects with the code of a write that fails, and changes nothing', async () => {
    const cases: [(view: View) => void, 'NODE_EXISTS' | 'NO_NODE' | 'NOT_EMPTY', string][] = [
      [view => view.create('/ann'), 'NODE_EXISTS', '/ann'],
      [view => view.create('/none/a'), 'NO_NODE', '/none/a'],
      [view => view.set('/none', ''), 'NO_NODE', '/none'],
      [view => view.delete('/none'), 'NO_NODE', '/none'],
      [view => view.delete('/ann'), 'NOT_EMPTY', '/ann'],
    ]
    w.ensemble.create('/ann/child')
    const before = tree()
    for (const [write, code, path] of cases) {
      const error = await refused(
        w.zk.transact(async view => {
          await view.get('/bob')
          view.set('/bob', 'never')
          write(view)
        }),
        code,
        'not-applied',
      )
      expect([error.path, error.index]).to.deep.equal([path, undefined])
    }
    expect(tree()).to.deep.equal(before)
    expect(multis()).to.equal(cases.length)
  })

  it('gives up after `attemptsMax` runs, and names the conflicting znode', async () => {
    let runs = 0
    const call = w.zk.transact(
      async view => {
        runs += 1
        await view.get('/ann')
        await view.get('/bob')
        w.ensemble.set('/bob', `${runs}`)
      },
      { attemptsMax: 3 },
    )
    const error = await refused(call, 'BAD_VERSION', 'not-applied')
    expect([runs, error.path]).to.deep.equal([3, '/bob'])
    expect(error.message).to.match(/3 attempts, each in conflict with another write, the last on \/bob$/)
  })

  it('does not repeat a multi whose answer is lost, and reports its outcome', async () => {
    let runs = 0
    w.channel.script = request => {
      if (request.kind !== 'multi') return undefined
      w.ensemble.perform(request, undefined)
      return { kind: 'failed', code: 'CONNECTION_LOSS', outcome: 'unknown' }
    }
    const call = w.zk.transact(view => {
      runs += 1
      return move(view)
    })
    await refused(call, 'CONNECTION_LOSS', 'unknown')
    expect([runs, tree()['/ann']]).to.deep.equal([1, '9'])
  })

  it('L2: ends with its signal, its timeout and its client, whatever the function does', async () => {
    const controller = new AbortController()
    const never = (): Promise<never> => new Promise(() => undefined)
    const aborted = refused(w.zk.transact(never, { signal: controller.signal }), 'ABORTED', 'not-applied')
    const late = refused(w.zk.transact(never, { timeout: 50 }), 'CONNECTION_LOSS', 'not-applied')
    const closed = refused(w.zk.transact(never), 'CLOSED', 'not-applied')
    controller.abort()
    await aborted
    await w.clock.advance(51)
    await late
    await w.zk.close()
    await closed
  })

  it('does not run without a session, and ends when the function closes its client', async () => {
    await refused(
      w.zk.transact(view => {
        void w.zk.close()
        return view.get('/ann')
      }),
      'CLOSED',
    )
    await refused(
      w.zk.transact(() => expect.fail('runs')),
      'CLOSED',
    )
  })

  it('refuses reads and writes after the end of the function', async () => {
    let kept: View | undefined
    await w.zk.transact(view => {
      kept = view
    })
    await refused(kept!.get('/ann'), 'BAD_ARGUMENTS')
    for (const write of [() => kept!.set('/ann', ''), () => kept!.create('/a'), () => kept!.delete('/ann')])
      expect(write).to.throw(ZooKeeperError, /^BAD_ARGUMENTS: .*an await missing/)
  })

  it('takes the paths of its client, and other codecs', async () => {
    w.ensemble.create('/app')
    await w.zk.chroot('/app').transact(async view => {
      view.withCodec(json).create('/n', { a: 1 })
      expect(await view.get('/n')).to.equal('{"a":1}')
      expect(await view.getChildren('/')).to.deep.equal(['n'])
    })
    expect(tree()['/app/n']).to.equal('{"a":1}')
  })

  it('refuses bad arguments', async () => {
    const call = (...given: unknown[]): Promise<unknown> => (w.zk.transact as (...given: unknown[]) => never)(...given)
    const none = (): void => undefined
    await refused(call(), 'BAD_ARGUMENTS')
    for (const options of [{ attemptsMax: 0 }, { attemptsMax: 1.5 }, { version: 1 }])
      await refused(call(none, options), 'BAD_ARGUMENTS')
    const wrong: ((view: View) => unknown)[] = [
      view => view.get('ann'),
      view => view.set('ann', ''),
      view => view.create('/a-', '', { sequential: true } as never),
      view => view.withCodec({} as never),
    ]
    for (const act of wrong) await refused(w.zk.transact(act), 'BAD_ARGUMENTS')
    expect(multis()).to.equal(0)
  })

  it('a hundred at once on the same znodes are serialized', async () => {
    const clients = [w.zk]
    for (let n = 0; n < 3; n++) {
      const channel = new FakeChannel(w.ensemble, w.clock, w.channel.updateLocks)
      clients.push(await openClient<string>(channel, { codec: text }, steady))
    }
    let runs = 0
    const call = (zk: Client<string>) =>
      zk.transact(view => {
        runs += 1
        return move(view)
      })
    await Promise.all(Array.from({ length: 100 }, (_, n) => call(clients[n % clients.length]!)))
    expect(tree()).to.include({ '/ann': '-90', '/bob': '120' })
    expect(runs).to.be.at.most(250)
    for (const zk of clients.slice(1)) await zk.close()
  })
})
