import { buffer } from 'node:stream/consumers'
import { expect } from 'chai'
import { hasCode } from '../../../lib/model/errors.ts'
import { zxid } from '../../../lib/model/zxid.ts'
import { MemoryStore, type Store } from '../../../lib/store/index.ts'
import { StoredBackups } from '../../../lib/store/stored-backups.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { refused } from '../../support/refusal.ts'
import { settled, VirtualClock } from '../../support/virtual-clock.ts'
import { change, encrypted, intercepted, NEW, noise, OLD, signal } from './stores.ts'

const MAX_BYTES = 1000

async function* chunksOf(bytes: Buffer): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += 700) yield bytes.subarray(at, at + 700)
}

describe('StoredBackups', () => {
  let shared: MemoryStore
  let raw: Store
  let clock: VirtualClock
  let backups: StoredBackups
  const open = (store = raw, secrets = [OLD]) => new StoredBackups(encrypted(store, secrets), clock)
  const upload = (counter: number, bytes: Buffer, by = backups) =>
    by.upload({ zxid: zxid(1, counter), bootstrapId: 'first' }, chunksOf(bytes), signal)
  const download = async (which: 'latest' | 'former', by = backups) =>
    buffer((await by.download(which, signal)).flat()[0]!)
  const parts = () => shared.names().filter(name => name !== 'backup')
  const begin = () => {
    shared = new MemoryStore({ maxBytes: MAX_BYTES })
    raw = shared.open()
    clock = new VirtualClock()
    backups = open()
  }
  beforeEach(begin)

  it('has none at first', async () => {
    expect(await backups.latest(signal)).to.equal(undefined)
    await refused(download('latest'), 'NO_NODE')
    await backups.encryptAgain(signal)
    expect(shared.names()).to.eql([])
  })

  it('returns the bytes of any length, and compresses them', async () => {
    const lengths = [0, 1, 828, 829, 830, 5000]
    for (const bytes of [...lengths.map(length => noise(length)), Buffer.alloc(128 * 1024), Buffer.alloc(300_000)]) {
      const stored = await upload(1, bytes)
      expect((await download('latest')).equals(bytes), `${bytes.length} bytes`).to.equal(true)
      expect(await backups.latest(signal)).to.eql(stored)
      expect(stored).to.deep.include({ zxid: zxid(1, 1), bootstrapId: 'first', time: clock.wall() })
      expect(stored!.bytes).to.be.below(5100)
    }
  })

  it('keeps the former backup, and never replaces a later one', async () => {
    await upload(1, noise(10, 1))
    await upload(5, noise(10, 5))
    expect(await upload(4, noise(10, 4))).to.equal(undefined)
    expect([await download('latest'), await download('former')]).to.eql([noise(10, 5), noise(10, 1)])
    await upload(5, noise(10, 'again'))
    expect([await download('latest'), await download('former')]).to.eql([noise(10, 'again'), noise(10, 1)])
    expect((await backups.list(signal))[1]!.zxid).to.eql(zxid(1, 1))
  })

  it('uploads a small tree with four requests, and leaves three parts', async () => {
    for (let counter = 1; counter < 10; counter++) await upload(counter, noise(counter % 2 ? 10 : 3000))
    for (let counter = 10; counter < 13; counter++) await upload(counter, noise(10))
    const methods: string[] = []
    await upload(13, noise(10), open(intercepted(raw, (call, method) => (methods.push(method) && call()) as never)))
    expect([methods, parts().length]).to.eql([['read', 'delete', 'write', 'write'], 3])
  })

  it('refuses a backup above its limit, keeps the last one, and removes the parts', async () => {
    await upload(1, noise(10))
    const error = await refused(upload(2, noise(backups.maxBytes)), 'DATA_TOO_LARGE')
    expect(error.message).to.include(`${64 * (MAX_BYTES - 162)} bytes`)
    expect(await download('latest')).to.eql(noise(10))
    await upload(3, noise(10))
    expect(parts()).to.have.length(2)
  })

  it('reports a damaged or missing part, and still has the former backup', async () => {
    await upload(1, noise(2000, 1))
    await upload(2, noise(2000, 2))
    await change(raw, parts().at(-1)!, bytes => bytes.subarray(1))
    await refused(download('latest'), 'STORE_DAMAGED')
    await raw.delete(parts().at(-1)!, signal)
    expect((await refused(download('latest'), 'STORE_DAMAGED')).message).to.match(/0x100000002 .* is missing/)
    expect(await download('former')).to.eql(noise(2000, 1))
  })

  it('refuses a part of another store with the same secret and name', async () => {
    const other = new MemoryStore({ maxBytes: MAX_BYTES }).open()
    await upload(1, noise(2000, 1))
    await upload(1, noise(2000, 2), open(other))
    const foreign = (await other.read(parts()[1]!, signal))!.data
    await change(raw, parts()[1]!, () => foreign)
    await refused(download('latest'), 'STORE_DAMAGED')
  })

  it('does not take a backup for damaged that is replaced while it is read', async () => {
    await upload(1, noise(2000))
    const slow = intercepted(raw, async (call, _, name) => {
      if (name.endsWith('-1')) for (const counter of [2, 3, 4]) await upload(counter, noise(10))
      return call()
    })
    await refused(download('latest', open(slow)), 'STORE_FAILED')
  })

  it('reports a damaged index, and writes over it', async () => {
    await upload(1, noise(10, 1))
    await change(raw, 'backup', bytes => bytes.reverse())
    await refused(backups.latest(signal), 'STORE_DAMAGED')
    await upload(2, noise(10, 2))
    expect(await download('latest')).to.eql(noise(10, 2))
  })

  it('writes over no backup of another secret', async () => {
    await upload(1, noise(10))
    await refused(open(raw, [NEW]).latest(signal), 'STORE_SECRET_WRONG')
    await refused(upload(2, noise(10), open(raw, [NEW])), 'STORE_SECRET_WRONG')
  })

  it('encrypts both backups again, and leaves nothing that the old secret opens', async () => {
    for (const counter of [1, 2, 3]) await upload(counter, noise(2000, counter))
    await upload(4, noise(2000, 4), open(raw, [OLD, NEW]))
    await refused(upload(5, noise(100_000), open(raw, [OLD, NEW])), 'DATA_TOO_LARGE')
    await open(raw, [OLD, NEW]).encryptAgain(signal)
    const renewed = open(raw, [NEW])
    await renewed.encryptAgain(signal)
    expect([await download('latest', renewed), await download('former', renewed)]).to.eql([
      noise(2000, 4),
      noise(2000, 3),
    ])
    for (const name of shared.names()) await refused(encrypted(raw).read(name, signal), 'STORE_SECRET_WRONG')
    let requests = 0
    await open(
      intercepted(raw, call => (++requests && call()) as never),
      [NEW],
    ).encryptAgain(signal)
    expect(requests).to.equal(1)
  })

  it('follows a secret that is replaced in one step', async () => {
    const secrets = [OLD]
    const running = open(raw, secrets)
    await upload(1, noise(2000), running)
    secrets[0] = NEW
    await running.encryptAgain(signal)
    expect(await download('latest', open(raw, [NEW]))).to.eql(noise(2000))
  })

  it('removes the parts of an uploader that is killed at any request', async () => {
    for (let lives = 0, hasFinished = false; !hasFinished; lives++) {
      begin()
      for (const counter of [1, 2, 3]) await upload(counter, noise(2000, counter))
      let left = lives
      const mortal = open(intercepted(raw, call => (left-- > 0 ? call() : Promise.reject(new Error('killed')))))
      hasFinished = await upload(4, noise(3000, 4), mortal).then(Boolean, () => false)
      expect(await download('latest')).to.eql(hasFinished ? noise(3000, 4) : noise(2000, 3))
      for (const counter of [5, 6, 7]) await upload(counter, noise(10))
      expect(parts(), `after ${lives} requests`).to.have.length(3)
    }
  })

  it('removes a part whose write takes effect after further uploads', async () => {
    let late!: () => Promise<unknown>
    const timingOut = intercepted(raw, (call, method, name) => {
      if (method !== 'write' || !name.endsWith('-1')) return call()
      late = call
      return Promise.reject(new Error('no answer'))
    })
    await refused(upload(1, noise(2000), open(timingOut)), 'STORE_FAILED')
    for (const counter of [2, 3, 4]) await upload(counter, noise(10))
    await late()
    expect(parts()).to.have.length(4)
    for (let counter = 5; counter < 18; counter++) await upload(counter, noise(10))
    expect(parts()).to.have.length(3)
  })

  it('removes the parts that an uploader has written while it was being displaced', async () => {
    let [resume, dies] = [() => {}, false]
    const first = intercepted(raw, async (call, _, name) => {
      if (name.endsWith('-1')) await new Promise<void>(resolve => (resume = resolve))
      dies ||= name.endsWith('-5')
      return dies ? Promise.reject(new Error('killed')) : call()
    })
    const killed = refused(upload(1, noise(6000), open(first)), 'STORE_FAILED')
    await settled()
    const second = intercepted(raw, async (call, method, name) => {
      if (method === 'write' && name === 'backup') await Promise.all([resume(), killed])
      return call()
    })
    await upload(2, noise(10), open(second))
    expect(parts()).to.have.length(1)
  })

  it('keeps both backups whole and in order among concurrent uploaders, lost answers and late writes', async () => {
    const contentOf = (counter: number) => noise(10 + (counter % 3) * 900, counter)
    let successes = 0
    for (let seed = 0; seed < 12; seed++) {
      begin()
      const random = new SeededRandom(seed, 'store')
      const below = (count: number) => random.uint32() % count
      const pending: (() => Promise<unknown>)[] = []
      const faulty = intercepted(
        raw,
        call =>
          new Promise((resolve, reject) => {
            if (below(10) === 0) reject(new Error('no answer'))
            pending.push(() => call().then(resolve))
          }),
      )
      let [acknowledged, seen, running] = [0, 0, 3]
      const uploader = async (first: number) => {
        for (let counter = first; counter < 13; counter += 3) {
          const stored = await upload(counter, contentOf(counter), open(faulty)).catch(error => {
            if (!hasCode(error, 'STORE_FAILED')) throw error
          })
          if (stored) acknowledged = Math.max(acknowledged, counter)
          if (stored) successes += 1
        }
      }
      const all = Promise.all([1, 2, 3].map(first => uploader(first).finally(() => running--)))
      for (await settled(); running > 0 || pending.length > 0; await settled()) {
        // The newest request is the likeliest, so that others wait for long.
        await pending.splice(below(4) === 0 ? below(pending.length) : -1, 1)[0]!()
        const [latest, former] = await backups.list(signal)
        expect(latest?.zxid.counter ?? 0, `seed ${seed}`).to.be.at.least(Math.max(seen, acknowledged))
        seen = latest?.zxid.counter ?? 0
        if (latest) expect((await download('latest')).equals(contentOf(seen))).to.equal(true)
        if (former) expect((await download('former')).equals(contentOf(former.zxid.counter))).to.equal(true)
      }
      await all
    }
    expect(successes).to.be.above(12)
  })
})
