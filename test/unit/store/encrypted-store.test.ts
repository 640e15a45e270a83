import { crc32 } from 'node:zlib'
import { expect } from 'chai'
import type { DamagedObjectError } from '../../../lib/store/encrypted-store.ts'
import { MemoryStore, type Store } from '../../../lib/store/index.ts'
import { refused } from '../../support/refusal.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'
import { change, encrypted, intercepted, NEW, noise, OLD, signal } from './stores.ts'

const DATA = Buffer.from('the voters are 1 and 2')
/** The first and the last byte of each field. */
const PLACES = [0, 3, 4, 5, 6, 21, 22, 29, 30, 61, 62, 83, 84, 99, 100, 103]

function withChecksum(bytes: Buffer): Buffer {
  bytes.writeUInt32BE(crc32(bytes.subarray(0, -4)), bytes.length - 4)
  return bytes
}

describe('EncryptedStore', () => {
  let raw: Store
  let stored: Buffer
  beforeEach(async () => {
    raw = new MemoryStore({ maxBytes: 1000 }).open()
    await encrypted(raw).write('record', DATA, undefined, signal)
    stored = Buffer.from((await raw.read('record', signal))!.data)
  })

  it('reads what it wrote, and stores neither the data nor the same bytes twice', async () => {
    const store = encrypted(raw)
    const { data, version, hasOtherSecrets } = (await store.read('record', signal))!
    expect([data, hasOtherSecrets]).to.deep.equal([DATA, false])
    expect(stored.includes('voters')).to.equal(false)
    expect(await store.write('record', DATA, 'another version', signal)).to.equal(undefined)
    await store.write('record', DATA, version, signal)
    expect(Buffer.from((await raw.read('record', signal))!.data).includes(stored.subarray(62, 78))).to.equal(false)
    await store.delete('record', signal)
    expect(await store.read('record', signal)).to.equal(undefined)
  })

  for (const both of [
    [OLD, NEW],
    [NEW, OLD],
  ])
    it(`changes to a new secret that is listed ${both[0] === NEW ? 'first' : 'last'}, and locks no reader out`, async () => {
      const hasOther = async (secrets: string[]) =>
        (await encrypted(raw, secrets).read('record', signal))!.hasOtherSecrets
      const rewrite = async (secrets: string[]) =>
        encrypted(raw, secrets).write('record', DATA, (await raw.read('record', signal))!.version, signal)
      await refused(hasOther([NEW]), 'STORE_SECRET_WRONG')
      expect(await hasOther(both)).to.equal(true)
      await rewrite(both)
      expect(await Promise.all([[OLD, NEW], [NEW, OLD], [OLD], [NEW]].map(hasOther))).to.eql([false, false, true, true])
      await rewrite([NEW])
      expect(await hasOther([NEW])).to.equal(false)
      await refused(hasOther([OLD]), 'STORE_SECRET_WRONG')
    })

  it('takes a changed byte or a truncation in any field for damage, and names the version', async () => {
    for (const at of PLACES)
      for (const bytes of [stored.map((byte, index) => (index === at ? byte ^ 2 : byte)), stored.subarray(0, at)]) {
        const version = await change(raw, 'record', () => bytes)
        const error = await refused(encrypted(raw).read('record', signal), 'STORE_DAMAGED')
        expect((error as DamagedObjectError).version).to.equal(version)
      }
  })

  it('returns no changed object whose checksum is right', async () => {
    for (const at of PLACES.slice(0, -2)) {
      await change(raw, 'record', () => withChecksum(Buffer.from(stored).fill(stored[at]! ^ 1, at, at + 1)))
      await refused(encrypted(raw).read('record', signal), ['STORE_DAMAGED', 'STORE_SECRET_WRONG'])
    }
  })

  it('refuses an object that was copied from another name', async () => {
    await raw.write('backup', stored, undefined, signal)
    expect((await refused(encrypted(raw).read('backup', signal), 'STORE_DAMAGED')).message).to.include('another name')
  })

  it('tells a later format from damage', async () => {
    await change(raw, 'record', bytes => withChecksum(bytes.fill(5, 4, 5)))
    await refused(encrypted(raw).read('record', signal), 'DATA_TOO_NEW')
  })

  it('writes maxBytes with three secrets, and refuses one byte more', async () => {
    const store = encrypted(raw, [OLD, NEW, OLD + NEW])
    await store.write('a', noise(store.maxBytes), undefined, signal)
    expect((await raw.read('a', signal))!.data).to.have.length(1000)
    await refused(store.write('b', noise(store.maxBytes + 1), undefined, signal), 'DATA_TOO_LARGE')
  })

  it("keeps the platform's reason, also of an adapter that throws at once", async () => {
    const cause = new Error('cannot update resource "configmaps"')
    const store = encrypted(
      intercepted(raw, () => {
        throw cause
      }),
    )
    const error = await refused(store.write('record', DATA, '1', signal), 'STORE_FAILED', 'unknown')
    expect([error.reason, error.cause]).to.eql([`the store cannot write "record": ${cause.message}`, cause])
    await refused(store.read('record', signal), 'STORE_FAILED', 'not-applied')
  })

  it('gives up on an adapter that ignores its signal, aborts that signal, and leaves no timer', async () => {
    const [clock, signals, stop] = [new VirtualClock(), [] as AbortSignal[], new AbortController()]
    const hang = (inner: AbortSignal) => new Promise<never>(() => signals.push(inner))
    const processes = { register: hang, stateOf: (_: string, inner: AbortSignal) => hang(inner) }
    const store = encrypted({ ...raw, read: (_, inner) => hang(inner), processes }, [OLD], clock)
    const calls = [store.read('a', signal), store.processes!.register(signal), store.processes!.stateOf('a', signal)]
    const late = Promise.all(calls.map(call => refused(call, 'STORE_FAILED')))
    const stopped = refused(store.read('a', stop.signal), 'ABORTED')
    stop.abort()
    await stopped
    await refused(store.read('a', stop.signal), 'ABORTED')
    await clock.advance(4999)
    expect(signals.map(each => each.aborted)).to.eql([false, false, false, true])
    await clock.advance(1)
    expect((await late)[0]!.message).to.include('no answer within 5000 ms')
    expect([signals.every(each => each.aborted), clock.pending]).to.eql([true, 0])
  })

  it('closes an object that opens after its call was aborted', async () => {
    const [opening, closed, stop] = [Promise.withResolvers(), Promise.withResolvers<void>(), new AbortController()]
    const store = encrypted({ ...raw, traits: { inPlace: { open: () => opening.promise } as never } })
    const aborted = refused(store.openInPlace('a', stop.signal), 'ABORTED')
    stop.abort()
    await aborted
    opening.resolve({ close: async () => closed.resolve() })
    await closed.promise
  })
})
