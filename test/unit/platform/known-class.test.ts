import { expect } from 'chai'
import { Client, Peer } from '../../../lib/index.ts'
import { ZooKeeperError } from '../../../lib/model/errors.ts'
import { fillKnownClass, knownClass } from '../../../lib/platform/known-class.ts'
import { ForeignDatabase } from '../../../lib/storage/level/leveldb/database.ts'

describe('instanceof', () => {
  it('recognises an object of another copy of its class', () => {
    class Ours extends knownClass('Thing') {}
    const [here, there, other] = [knownClass('Thing'), knownClass('Thing'), knownClass('Other')]
    expect([new Ours() instanceof here, new Ours() instanceof there, new Ours() instanceof other]).to.deep.equal([
      true,
      true,
      false,
    ])
    expect((undefined as unknown) instanceof here).to.equal(false)
  })

  it('recognises a ZooKeeperError of another copy of the package, and distinguishes its subclasses', async () => {
    const copy = (await import(`${'../../../lib/model/errors.ts'}?copy`)) as { ZooKeeperError: typeof ZooKeeperError }
    expect(copy.ZooKeeperError).not.to.equal(ZooKeeperError)
    const error = new copy.ZooKeeperError('NO_NODE', 'none')
    expect(error instanceof ZooKeeperError).to.equal(true)
    expect(error instanceof ForeignDatabase).to.equal(false)
    expect(new ForeignDatabase('DATA_CORRUPT', 'x') instanceof ZooKeeperError).to.equal(true)
    expect(new Error('x') instanceof ZooKeeperError).to.equal(false)
  })
})

describe('a class whose code is loaded later', () => {
  interface Counting {
    add(by: number): number
    readonly count: number
  }
  const make = () => {
    const Known = knownClass('Counter', { add: 'method', count: 'getter' }) as new () => Counting
    class Counter extends (Known as new () => object) implements Counting {
      #count = 0
      add(by: number): number {
        this.#count += by
        return this.#count
      }
      get count(): number {
        return this.#count
      }
    }
    const load = (): Counting => {
      fillKnownClass(Known, Counter)
      return new Counter()
    }
    return { Known, load }
  }

  it('has its name and its members before loading, so that they can be stubbed', () => {
    const { Known } = make()
    expect(Known.name).to.equal('Counter')
    expect(Object.getOwnPropertyNames(Known.prototype)).to.have.members(['constructor', 'add', 'count'])
    expect(() => Known.prototype.add(1)).to.throw('before the first Peer.open')
  })

  it('is the class of its instances', () => {
    const { Known, load } = make()
    const counter = load()
    expect(counter.constructor).to.equal(Known)
    expect([counter.add(2), counter.count]).to.deep.equal([2, 2])
  })

  for (const when of ['before', 'after'])
    it(`lets a method be wrapped ${when} it is loaded, and restored`, () => {
      const { Known, load } = make()
      const loaded = when === 'after' ? load() : undefined
      const { add } = Known.prototype
      Known.prototype.add = function (by: number) {
        return add.call(this, by * 10)
      }
      const counter = loaded ?? load()
      expect(counter.add(1)).to.equal(10)
      Known.prototype.add = add
      expect(counter.add(1)).to.equal(11)
    })

  it('is what Peer and Client are', async () => {
    const peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    const { exists } = Client.prototype
    try {
      const client = await peer.client()
      expect([peer.constructor, client.constructor]).to.deep.equal([Peer, Client])
      expect([Peer.name, Client.name]).to.deep.equal(['Peer', 'Client'])
      const asked: string[] = []
      Client.prototype.exists = function (path, options) {
        asked.push(path)
        return exists.call(this, path, options)
      }
      expect(await client.exists('/none')).to.equal(undefined)
      expect(asked).to.deep.equal(['/none'])
    } finally {
      Client.prototype.exists = exists
      await peer.close()
    }
  })
})
