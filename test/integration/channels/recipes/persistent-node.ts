/** A persistent node: recreation, changes, deletion, and its reported presence. */
import { expect } from 'chai'
import type { Client } from '../../../../lib/index.ts'
import { json, type ZooKeeperError } from '../../../../lib/index.ts'
import { PersistentNode } from '../../../../lib/recipes/index.ts'
import { resultOf } from '../../../support/peers/observations.ts'
import { suite } from '../suite.ts'

export const persistentNodeSuite = suite('PersistentNode', ({ bench, it, simulated, beforeEach }) => {
  let other: Client<unknown>
  beforeEach(async () => {
    other = await bench.client(2, { codec: json })
  })

  const clientOf = (id: number) => bench.client(id, { codec: json })
  const valueSeen = async (path: string) => {
    await other.sync()
    return (await other.get(path)).value
  }

  it('is there until it is closed', async () => {
    const zk = await clientOf(1)
    const node = new PersistentNode(zk, '/online/a', 'hello')
    await node.present()
    expect(await valueSeen('/online/a')).to.equal('hello')
    await node.close()
    expect(await resultOf(valueSeen('/online/a'))).to.equal('NO_NODE')
    expect(await resultOf(node.present())).to.equal('CLOSED')
    expect(await resultOf(node.set('late'))).to.equal('CLOSED')
  })

  it('comes back after a deletion by another client, with its last value', async () => {
    const node = new PersistentNode(await clientOf(1), '/online/a', 1)
    await node.present()
    await node.set(2)
    const seen: boolean[] = []
    node.present$.subscribe(present => seen.push(present))
    await other.delete('/online/a')
    await bench.until(() => seen.length === 3)
    expect(seen).to.deep.equal([true, false, true])
    expect(await valueSeen('/online/a')).to.equal(2)
  })

  it('reports that it is gone after a deletion during a change', async () => {
    const zk = await clientOf(1)
    const node = new PersistentNode(zk, '/online/a', 1)
    await node.present()
    const seen: boolean[] = []
    node.present$.subscribe(present => seen.push(present))
    await Promise.all([zk.delete('/online/a'), node.set(2)])
    await bench.until(() => seen.length === 3)
    expect(seen).to.deep.equal([true, false, true])
  })

  simulated('reports that it may be gone while the client is cut off during a change', async () => {
    const node = new PersistentNode(await clientOf(1), '/online/a', 1)
    await node.present()
    const seen: boolean[] = []
    node.present$.subscribe({ next: present => seen.push(present), error: () => undefined })
    bench.cut(1)
    void resultOf(node.set(2))
    await bench.expiry()
    expect(seen).to.deep.equal([true, false])
  })

  it('leaves the znode of another session alone, and takes over after its deletion', async () => {
    await other.create('/online/a', 'theirs', { ephemeral: true, parents: true })
    const node = new PersistentNode(await clientOf(1), '/online/a', 'mine')
    expect(await resultOf(node.present({ timeout: 1_000 }))).to.equal('OPERATION_TIMEOUT')
    const changed = node.set('mine, changed')
    await bench.settle(1_000)
    expect(await valueSeen('/online/a')).to.equal('theirs')
    await other.delete('/online/a')
    await bench.run(changed)
    await node.present()
    expect(await valueSeen('/online/a')).to.equal('mine, changed')
  })

  it('keeps the former value when a new one is refused', async () => {
    const node = new PersistentNode<unknown>(await clientOf(1), '/online/a', 'small')
    await node.present()
    expect(await resultOf(node.set('x'.repeat(2 ** 21)))).to.equal('DATA_TOO_LARGE')
    expect(await resultOf(node.set(1n))).to.equal('CODEC_ERROR')
    await other.delete('/online/a')
    await bench.settle(1_000)
    expect(await valueSeen('/online/a')).to.equal('small')
  })

  simulated('survives lost answers: the network breaks during the creation, and calls time out', async ensemble => {
    const follower = [1, 2, 3].find(id => id !== ensemble.leader())!
    const zk = await bench.client(follower, { codec: json, timeout: 300 })
    await other.create('/online')
    for (let ms = 0; ms <= 6; ms += 0.5) {
      const node = new PersistentNode(zk, '/online/a', ms)
      await bench.advance(ms)
      bench.cut(follower)
      await bench.advance(1_000)
      bench.heal()
      await node.present({ timeout: 20_000 })
      await zk.sync()
      expect((await zk.get('/online/a')).value).to.equal(ms)
      await node.close()
      await bench.advance(1_000)
      await zk.sync()
      expect(await zk.exists('/online/a')).to.equal(undefined)
    }
  })

  it('reports that it may be gone while the client is cut off, and fails when the client has ended', {
    faults: [1],
  }, async () => {
    const node = new PersistentNode(await clientOf(1), '/online/a', 1)
    await node.present()
    const seen: (boolean | string)[] = []
    node.present$.subscribe({
      next: present => seen.push(present),
      error: (error: ZooKeeperError) => seen.push(error.code),
    })
    bench.cut(1)
    await bench.expiry()
    expect(await other.exists('/online/a', { fresh: true })).to.equal(undefined)
    expect(seen.slice(0, 2)).to.deep.equal([true, false])
    bench.heal()
    await bench.until(() => seen.length === 3)
    expect(seen[2]).to.equal('SESSION_EXPIRED')
    expect(await resultOf(node.set(2))).to.equal('SESSION_EXPIRED')
    await node.close()
  })

  it('leaves nothing behind when it is closed at once', async () => {
    const zk = await clientOf(1)
    await other.create('/online')
    for (let ms = 0; ms <= 6; ms += 0.5) {
      const node = new PersistentNode(zk, '/online/a', ms)
      const waiting = resultOf(node.present())
      await bench.advance(ms)
      await node.close()
      expect(await waiting).to.be.oneOf(['CLOSED', 'undefined'])
      await other.sync()
      expect(await other.exists('/online/a')).to.equal(undefined)
    }
  })

  it('refuses wrong arguments', async () => {
    const zk = await clientOf(1)
    expect(() => new PersistentNode(zk, 'a')).to.throw('BAD_ARGUMENTS')
    expect(() => new PersistentNode({} as typeof zk, '/a')).to.throw('BAD_ARGUMENTS')
  })
})
