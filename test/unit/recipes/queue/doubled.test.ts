/** A queue to which an import of release 0.13 has added a second item of a key, or a second delay of an item. */
import { expect } from 'chai'
import { type Client, json, op } from '../../../../lib/index.ts'
import { Queue } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { resultOf } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'

describe('a queue after an import', () => {
  let ensemble: Ensemble
  let zk: Client<unknown>
  let queue: Queue<unknown>

  beforeEach(async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    zk = await ensemble.client<unknown>(1, { codec: json })
    queue = new Queue(zk, '/q')
  })
  afterEach(() => ensemble.close())

  async function runs(): Promise<unknown[]> {
    const values: unknown[] = []
    const working = queue.work(({ value }) => void values.push(value), { concurrency: 4, timeout: 2000 })
    expect(await resultOf(working)).to.equal('OPERATION_TIMEOUT')
    for (const name of await zk.getChildren('/q')) expect(await zk.getChildren(`/q/${name}`), name).to.deep.equal([])
    return values
  }

  describe('with two items of a key', () => {
    beforeEach(async () => {
      await queue.put('old', { key: 'a' })
      const { id } = (await queue.items())[0]!
      await queue.purge()
      await queue.put('new', { key: 'a' })
      await zk.multi([op.create(`/q/entries/${id}`, 'old'), op.create(`/q/keys/${id.slice(-22)}/${id}`)])
    })

    it('runs them in turn, beside other items', async () => {
      await queue.put('other')
      expect((await runs()).filter(value => value !== 'other')).to.deep.equal(['old', 'new'])
    })

    it('writes a result once, and names its step that fails', async () => {
      const error = await refused((await queue.take()).done([op.create('/a'), op.delete('/missing')]), 'NO_NODE')
      await (await queue.take()).done([op.create('/a')])
      expect([error.index, await queue.size()]).to.deep.equal([1, 1])
    })

    it('runs neither after a put', async () => {
      await queue.put('newest', { key: 'a' })
      expect(await runs()).to.deep.equal(['newest'])
    })

    it('runs neither after cancel', async () => {
      expect([await queue.cancel('a'), await runs()]).to.deep.equal([true, []])
    })

    it('purges both', async () => {
      expect([await queue.purge(), await runs()]).to.deep.equal([2, []])
    })

    it('removes one', async () => {
      expect([await queue.remove((await queue.items())[0]!), await runs()]).to.deep.equal([true, ['new']])
    })

    it('discards one', async () => {
      await (await queue.take()).fail('no')
      await queue.discard((await queue.dead())[0]!)
      expect(await runs()).to.deep.equal(['new'])
    })
  })

  describe('with a further delay of an item', () => {
    const addDelay = async (id: string, ms: number) => {
      const until = (await zk.exists(`/q/entries/${id}`))!.ctime + ms
      await zk.create(`/q/delayed/${String(until).padStart(15, '0')}-${id}`)
    }
    const takesNothing = async () => {
      const other = new Queue(await ensemble.client<unknown>(1, { codec: json }), '/q')
      await refused(other.take({ timeout: 5000 }), 'OPERATION_TIMEOUT')
    }

    it('runs it once, after its own delay', async () => {
      await queue.put('a', { delay: 6000 })
      await addDelay((await queue.items())[0]!.id, 0)
      await takesNothing()
      expect(await runs()).to.deep.equal(['a'])
    })

    it('leaves it to its taker', async () => {
      await queue.put('a', { delay: 10 })
      await addDelay((await queue.items())[0]!.id, 1000)
      const item = await queue.take()
      await takesNothing()
      await item.done()
      expect(await runs()).to.deep.equal([])
    })

    it('leaves it dead', async () => {
      await queue.put('a')
      const item = await queue.take()
      await item.fail('no')
      await addDelay(item.id, 0)
      await takesNothing()
      expect(await queue.counts()).to.deep.equal({ waiting: 0, delayed: 0, running: 0, dead: 1 })
    })
  })
})
