/** `multi` and `transact`: all or nothing, and which changes of other clients are conflicts. */

import { expect } from 'chai'
import { type Client, op, type TransactionView, text } from '../../../../lib/index.ts'
import { record, resultOf, upTo } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'
import { expected } from '../differences.ts'
import { suite } from '../suite.ts'

export const transactionsSuite = suite('Client, transactions', ({ bench, it, beforeEach }) => {
  let zk: Client<string>
  let other: Client<string>
  beforeEach(async () => {
    zk = await bench.client(1, { codec: text })
    other = await bench.client(2, { codec: text })
  })

  it('multi: applies all steps under one zxid, with a result for each', async () => {
    await zk.create('/old')
    const [a, n, set] = await zk.multi([
      op.create('/a', '0'),
      op.create('/a/n-', 'x', { sequential: true, ephemeral: true }),
      op.set('/a', '1', { version: 0 }),
      op.check('/a', { version: 1 }),
      op.delete('/old'),
    ])
    expect([a.path, a.stat.version, a.stat.czxid]).to.deep.equal(['/a', 0, set.mzxid])
    expect(n).to.deep.equal({ path: '/a/n-0000000000', stat: await zk.exists(n.path) })
    expect(set).to.deep.equal(await zk.exists('/a'))
    expect(await zk.exists('/old')).to.equal(undefined)
    const [alone] = await zk.multi([op.create('/b')])
    const times = expected('multiCreateTime', bench) ? {} : { ctime: 0, mtime: 0 }
    expect(alone.stat).to.deep.equal({ ...(await zk.exists('/b')), ...times })
    expect(await zk.multi([])).to.deep.equal([])
  })

  it('multi: applies nothing if a step fails, and names that step', async () => {
    await zk.create('/a')
    const steps = [op.create('/b', 'x'), op.check('/a', { version: 7 }), op.delete('/missing')]
    expect(await refused(zk.multi(steps), 'BAD_VERSION', 'not-applied')).to.include({ index: 1, path: '/a' })
    expect(await zk.exists('/b')).to.equal(undefined)
  })

  it('multi: refuses steps that are too large together', async () => {
    const steps = upTo(3).map(n => op.create(`/${n}`, 'x'.repeat(400_000)))
    await refused(zk.multi(steps), 'DATA_TOO_LARGE', 'not-applied')
  })

  it('multi: answers when only its paths take it past the limit', async () => {
    const steps = upTo(100).map(n => op.create(`/${'p'.repeat(1000)}${n}`, 'x'.repeat(10_000)))
    expect(await resultOf(zk.multi(steps).then(() => 'applied'))).to.equal(
      expected('frameLimit', bench) ? 'DATA_TOO_LARGE' : 'applied',
    )
  })

  it('transact: sees its own writes, and applies them only if its function returns', async () => {
    const result = await zk.transact(async view => {
      view.create('/a', '1')
      return view.get('/a')
    })
    const failed = zk.transact(view => {
      view.delete('/a')
      throw new Error('sold out')
    })
    expect(await failed.catch((error: Error) => error.message)).to.equal('sold out')
    expect([result, (await zk.get('/a')).value]).to.deep.equal(['1', '1'])
  })

  /** Reads in a transaction, lets another client write once, and resolves with what the transaction has stored. */
  const disturbed = async (
    read: (view: TransactionView<string>) => Promise<unknown>,
    write: () => Promise<unknown>,
  ) => {
    await zk.create('/a', 'old')
    let runs = 0
    await zk.transact(async view => {
      const found = await read(view)
      if (++runs === 1) await write()
      view.create('/result', `${found} in run ${runs}`)
    })
    return (await zk.get('/result')).value
  }

  it('transact: runs again when a value that it has read changes', async () => {
    const write = () => other.set('/a', 'new')
    expect(await disturbed(view => view.get('/a'), write)).to.equal('new in run 2')
  })

  it('transact: runs again when a znode that it has missed is created', async () => {
    const write = () => other.create('/b', 'new')
    expect(await disturbed(view => view.get('/b'), write)).to.equal('new in run 2')
  })

  it('transact: runs again when a znode that it has read is replaced', async () => {
    const write = () => other.multi([op.delete('/a'), op.create('/a', 'new')])
    expect(await disturbed(view => view.get('/a'), write)).to.equal('new in run 2')
  })

  it('transact: runs again when a list of children that it has read changes', async () => {
    const write = () => other.create('/a/new')
    expect(await resultOf(disturbed(view => view.getChildren('/a'), write))).to.equal('new in run 2')
  })

  it('transact: leaves a znode missing that it has only read', async () => {
    const events = record(zk.events$('/missing'))
    await bench.settle()
    await zk.transact(async view => view.create('/a', await view.get('/missing')))
    expect(await zk.exists('/missing')).to.equal(undefined)
    expect(events.values.map(({ type }) => type).join()).to.equal(
      expected('transactProbes', bench) ? 'created,deleted' : '',
    )
  })

  it('transact: gives up after attemptsMax conflicts', async () => {
    await zk.create('/a')
    const losing = async (view: TransactionView<string>) => {
      view.set('/a', await view.get('/a'))
      await other.set('/a', 'theirs')
    }
    await refused(zk.transact(losing, { attemptsMax: 2 }), 'BAD_VERSION')
    expect((await zk.exists('/a', { fresh: true }))?.version).to.equal(2)
  })

  it('transact: C18: writes nothing if its function has not awaited its reads', async () => {
    const paths = ['/a', '/b', '/c']
    await zk.multi(paths.map(path => op.create(path, '100')))
    const transfer = async (view: TransactionView<string>) => {
      const add = async (path: string, amount: number) => view.set(path, `${Number(await view.get(path)) + amount}`)
      await add('/a', -2)
      ;['/b', '/c'].forEach(async path => {
        if (await view.exists(path)) await add(path, 1)
      })
    }
    await other.sync()
    await Promise.all([zk, other, zk, other].map(each => refused(each.transact(transfer), 'BAD_ARGUMENTS')))
    await zk.sync()
    expect(await Promise.all(paths.map(async path => (await zk.get(path)).value))).to.deep.equal(['100', '100', '100'])
  })

  it('transact: sets and deletes only the given version', async () => {
    await zk.create('/a', 'old')
    await refused(
      zk.transact(view => view.delete('/a', { version: 1 })),
      'BAD_VERSION',
    )
    await refused(
      zk.transact(view => view.set('/a', 'new', { version: 1 })),
      'BAD_VERSION',
    )
    await refused(
      zk.transact(view => view.delete('/a', { version: 0.5 })),
      'BAD_ARGUMENTS',
    )
    await zk.transact(view => view.set('/a', 'new', { version: 0 }))
    await zk.transact(view => view.delete('/a', { version: 1 }))
    expect(await zk.exists('/a')).to.equal(undefined)
  })
})
