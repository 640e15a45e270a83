/** The checks of a store: what members rely on when they break a tie, and when they keep backups. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { systemClock } from '../../platform/clock.ts'
import { checkConditionalWrites } from '../../store/conditional-writes.ts'
import type { Store } from '../../store/store.ts'
import type { Bench, CheckGroup } from './check.ts'
import { until } from './until.ts'

/** The objects that several stores share, such as one table or one prefix of a bucket. */
export interface StoreMedium {
  /** A store as one more process would open it. The check closes it. */
  open(): Store | Promise<Store>
  destroy?(): void | Promise<void>
}

/** What `storeChecks` needs of a store. */
export interface StoreFixture {
  /** An empty medium. Each check calls it once. */
  create(): StoreMedium | Promise<StoreMedium>
  /** For a store with `processes`: ends the process that has registered with this store. */
  endProcess?(store: Store): void | Promise<void>
}

const WRITERS = 8
const ROUNDS = 5
/** The record of a fleet fits into this. */
const BYTES_MIN = 16 * 1024
/** No object that vivarium writes is larger. */
const BYTES_USED = 2 * 1024 * 1024 + 1024

export class StoreBench implements Bench {
  readonly fixture: StoreFixture
  readonly #ending = new AbortController()
  readonly #stores: Store[] = []
  #medium: StoreMedium | Promise<StoreMedium> | undefined

  constructor(fixture: StoreFixture) {
    this.fixture = fixture
  }

  /** A new one each time, so that no signal gets many listeners. */
  get signal(): AbortSignal {
    return AbortSignal.any([this.#ending.signal])
  }

  async open(): Promise<Store> {
    this.#medium ??= this.fixture.create()
    const store = await (await this.#medium).open()
    this.#stores.push(store)
    return store
  }

  openMany(): Promise<Store[]> {
    return Promise.all(Array.from({ length: WRITERS }, () => this.open()))
  }

  /** A write that must succeed. */
  async put(store: Store, name: string, data: Uint8Array | string, expected?: string): Promise<string> {
    const version = await store.write(name, Buffer.from(data), expected, this.signal)
    assert.ok(typeof version === 'string', `the write of ${name} was refused`)
    return version
  }

  async text(store: Store, name: string): Promise<string | undefined> {
    const object = await store.read(name, this.signal)
    return object && Buffer.from(object.data).toString()
  }

  async end(): Promise<void> {
    this.#ending.abort()
    await Promise.all(this.#stores.map(store => store.close?.()))
    await (await this.#medium)?.destroy?.()
  }
}

export const reading: CheckGroup<StoreBench> = {
  async 'finds no object in an empty store'(bench) {
    assert.equal(await bench.text(await bench.open(), 'a'), undefined)
  },

  async 'finds the data and the version that another process has written'(bench) {
    const [writer, reader] = [await bench.open(), await bench.open()]
    let version: string | undefined
    for (const data of [Buffer.from(Array.from({ length: 256 }, (_, byte) => byte)), Buffer.of(0)]) {
      version = await bench.put(writer, 'a', data, version)
      const object = await reader.read('a', bench.signal)
      assert.deepEqual(object && [Buffer.from(object.data), object.version], [data, version])
    }
  },

  async 'keeps objects with similar names apart'(bench) {
    const store = await bench.open()
    const names = ['a', 'a-1', 'a-1-0', 'a-10', '0', 'z'.repeat(63)]
    for (const name of names) await bench.put(store, name, name)
    await store.delete('a-1', bench.signal)
    for (const name of names) assert.equal(await bench.text(store, name), name === 'a-1' ? undefined : name)
  },

  async 'agrees with hasObject, if the store has that method'(bench) {
    const [writer, reader] = await Promise.all([bench.open(), bench.open()])
    if (reader.hasObject === undefined) return
    const has = (name: string) => reader.hasObject!(name, bench.signal)
    assert.equal(await has('a-1'), false, 'hasObject does not give false in an empty store')
    await bench.put(writer, 'a-1', 'first')
    await until('hasObject gives true for a new object', async () => (await has('a-1')) === true)
    for (const name of ['a', 'a-10']) assert.equal(await has(name), false, `hasObject takes a-1 for ${name}`)
    await writer.delete('a-1', bench.signal)
    await until('hasObject gives false for a deleted object', async () => (await has('a-1')) === false)
  },

  async 'finds an object of maxBytes whole'(bench) {
    const store = await bench.open()
    assert.ok(store.maxBytes >= BYTES_MIN, `maxBytes is below ${BYTES_MIN}`)
    const data = randomBytes(Math.min(store.maxBytes, BYTES_USED))
    await bench.put(store, 'a', data)
    assert.ok(data.equals((await store.read('a', bench.signal))!.data), 'the data differ')
  },
}

export const writing: CheckGroup<StoreBench> = {
  async 'is refused if it expects no object and there is one'(bench) {
    const store = await bench.open()
    await bench.put(store, 'a', 'first')
    for (const bytes of [1, Math.min(store.maxBytes, BYTES_USED / 2)])
      assert.equal(await store.write('a', randomBytes(bytes), undefined, bench.signal), undefined)
    assert.equal(await bench.text(store, 'a'), 'first')
  },

  async 'is refused if it expects an old version'(bench) {
    const store = await bench.open()
    const old = await bench.put(store, 'a', 'first')
    await bench.put(store, 'a', 'second', old)
    assert.equal(await store.write('a', Buffer.from('third'), old, bench.signal), undefined)
    assert.equal(await bench.text(store, 'a'), 'second')
  },

  async 'is refused if it expects a version of a deleted object, also of one that exists again'(bench) {
    const store = await bench.open()
    const old = await bench.put(store, 'a', 'first')
    await store.delete('a', bench.signal)
    assert.equal(await store.write('a', Buffer.from('late'), old, bench.signal), undefined)
    assert.equal(await bench.text(store, 'a'), undefined)
    await bench.put(store, 'a', 'second')
    assert.equal(await store.write('a', Buffer.from('late'), old, bench.signal), undefined)
    assert.equal(await bench.text(store, 'a'), 'second')
  },

  async 'succeeds for exactly one of the processes that expect the same'(bench) {
    const stores = await bench.openMany()
    let expected: string | undefined
    for (let round = 0; round < ROUNDS; round++) {
      const versions = await Promise.all(
        stores.map((store, index) => store.write('a', Buffer.from(`${round} ${index}`), expected, bench.signal)),
      )
      const winners = versions.flatMap((version, index) => (version === undefined ? [] : [index]))
      assert.equal(winners.length, 1, `${winners.length} writes have succeeded in round ${round}`)
      assert.equal(await bench.text(stores[0]!, 'a'), `${round} ${winners[0]}`)
      expected = versions[winners[0]!]
    }
  },

  async 'loses no increment of a counter'(bench) {
    const stores = await bench.openMany()
    await bench.put(stores[0]!, 'a', '0')
    const increment = async (store: Store): Promise<void> => {
      const object = await store.read('a', bench.signal)
      assert.ok(object, 'a read during a write has found no object')
      const next = Buffer.from(String(Number(Buffer.from(object.data).toString()) + 1))
      if ((await store.write('a', next, object.version, bench.signal)) === undefined) return increment(store)
    }
    await Promise.all(stores.map(store => increment(store).then(() => increment(store))))
    assert.equal(await bench.text(stores[0]!, 'a'), String(2 * WRITERS))
  },

  async 'passes the check with which members start, also many at once'(bench) {
    const clock = systemClock()
    const stores = await bench.openMany()
    await Promise.all(
      stores.map(store => checkConditionalWrites(store, { clock, signal: bench.signal, timeoutMs: 30_000 })),
    )
  },
}

export const deleting: CheckGroup<StoreBench> = {
  async 'removes the object, and is no error without one'(bench) {
    const [store, other] = [await bench.open(), await bench.open()]
    await store.delete('a', bench.signal)
    await bench.put(store, 'a', 'first')
    await Promise.all([store.delete('a', bench.signal), other.delete('a', bench.signal)])
    assert.equal(await bench.text(other, 'a'), undefined)
  },
}

export const processes: CheckGroup<StoreBench> = {
  async 'runs until it ends, and then stays ended'(bench) {
    const [store, other] = [await bench.open(), await bench.open()]
    const [id, otherId] = [await store.processes!.register(bench.signal), await other.processes!.register(bench.signal)]
    assert.notEqual(id, otherId)
    const stateOf = (each: string) => other.processes!.stateOf(each, bench.signal)
    assert.deepEqual([await stateOf(id), await stateOf(id), await stateOf(otherId)], ['running', 'running', 'running'])
    await bench.fixture.endProcess!(store)
    await until('the process has ended', async () => (await stateOf(id)) === 'ended')
    assert.deepEqual([await stateOf(id), await stateOf(otherId)], ['ended', 'running'])
  },

  async 'is missing if the platform does not know it'(bench) {
    const store = await bench.open()
    for (const id of ['unknown', '', '../a']) assert.equal(await store.processes!.stateOf(id, bench.signal), 'missing')
  },
}
