/** `peer.backup` with streams that are slow, fail or stop, and what the peer holds meanwhile. */
import { Writable } from 'node:stream'
import { expect } from 'chai'
import { Peer, text } from '../../../lib/index.ts'
import { openEnsemble } from '../../../lib/testing/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { addLarge, backupOf, KEY, kindOfRecord, sink, znodesIn } from '../../support/peers/backups.ts'
import { memoryStorage } from '../../support/peers/storages.ts'
import { TappedStorage } from '../../support/peers/tapped-storage.ts'
import { codeOf } from '../../support/refusal.ts'
import { turns } from '../../support/until.ts'

class CountingStorage extends TappedStorage {
  readers = 0
  chunks = 0

  override async readSnapshot() {
    const reader = await super.readSnapshot()
    this.readers++
    return { ...reader, chunks: this.#counted(reader.chunks), close: async () => void this.readers-- }
  }

  async *#counted(chunks: AsyncIterable<Uint8Array>) {
    for await (const chunk of chunks) {
      this.chunks++
      yield chunk
    }
  }
}

/** A peer serves the records of a backup at these paths. */
const BACKUP_PATHS = '/zookeeper/vivarium-peer/backup/'

describe('peer.backup', () => {
  let storage: CountingStorage
  let peer: Peer
  beforeEach(async () => {
    storage = new CountingStorage(memoryStorage(), () => {})
    peer = await Peer.open({ id: 1, storage })
    await using zk = await peer.client({ codec: text })
    await addLarge(zk, 10)
  })
  afterEach(async () => {
    await turns(50)
    const left = { readers: storage.readers, clients: peer.status.clients }
    await peer.close()
    expect(left).to.deep.equal({ readers: 0, clients: 0 })
  })

  it('reads one chunk ahead of a slow stream, and stays consistent while writes continue', async () => {
    await using zk = await peer.client({ codec: text })
    const stream = sink(async count => {
      await zk.create(`/z${count}`)
      await turns(20)
      expect(storage.chunks).to.be.at.most(count)
    })
    expect(await peer.backup(stream)).to.include({ znodes: 10, bytes: stream.bytes().length })
    expect(stream.writableFinished).to.equal(true)
  })

  it('lets the event loop turn between chunks', async () => {
    const seen = new Set<number>()
    const backup = backupOf(peer)
    while (!seen.has(10)) await turns(1).then(() => seen.add(storage.chunks))
    await backup
    expect(seen.size).to.be.at.least(10)
  })

  it('leaves a truncated file after an abort, a failed stream and the end of its peer', async () => {
    const aborter = new AbortController()
    const ends = {
      ABORTED: () => new Promise(() => aborter.abort()),
      STORAGE_FAILED: () => Promise.reject(new Error('disk full')),
      CLOSED: () => peer.close(),
    }
    for (const [code, end] of Object.entries(ends)) {
      const stream = sink(count => count === 4 && end())
      expect(await codeOf(peer.backup(stream, code === 'ABORTED' ? { signal: aborter.signal } : {}))).to.equal(code)
      expect(stream.destroyed).to.equal(true)
      expect(await codeOf(znodesIn(stream.bytes()))).to.equal('BACKUP_TRUNCATED')
    }
  })

  it('refuses wrong arguments', async () => {
    for (const stream of [undefined, 'file', {}, sink().end()])
      expect(await codeOf(peer.backup(stream as never))).to.equal('BAD_ARGUMENTS')
    for (const options of [null, { key: undefined }, { key: 'short' }, { password: KEY }, { signal: 1 }])
      expect(await codeOf(peer.backup(sink(), options as never))).to.equal('BAD_ARGUMENTS')
    expect(await codeOf(peer.backup(sink(), { signal: AbortSignal.abort() }))).to.equal('ABORTED')
  })

  it('runs at most twice at a time', async () => {
    const codes = await Promise.all([1, 2, 3].map(() => codeOf(backupOf(peer))))
    expect(codes).to.have.members(['OK', 'OK', 'OVERLOADED'])
  })

  it('is not forged by znodes at its paths, and keeps the order of answers', async () => {
    await using zk = await peer.client()
    await zk.create(`${BACKUP_PATHS}0`, Buffer.from('forged'), { parents: true })
    expect(await codeOf(backupOf(peer))).to.equal('OK')
    const paths = [`${BACKUP_PATHS}0`, '/', `${BACKUP_PATHS}x`, '/large0']
    const answered: string[] = []
    const answers = await Promise.all(paths.map(path => zk.get(path).finally(() => answered.push(path))))
    expect(answered).to.deep.equal(paths)
    expect(kindOfRecord(answers[2]!.value!)).to.equal('failure')
  })

  it('writes to a stream of the web', async () => {
    const stream = sink()
    await peer.backup(Writable.toWeb(stream))
    expect((await znodesIn(stream.bytes())).has('/large9')).to.equal(true)
  })

  it('works with a peer in a thread', async function () {
    this.timeout(60_000)
    const [port] = await freePorts(1)
    const alone = { members: { 1: `tcp://127.0.0.1:${port}` }, transport: tcp({ port: port! }) }
    await using threaded = await Peer.open({
      id: 1,
      dataDir: ':memory:',
      thread: true,
      ...alone,
    })
    await addLarge(await threaded.client({ codec: text }), 3)
    expect((await znodesIn(await backupOf(threaded, { key: KEY }), KEY)).has('/large2')).to.equal(true)
  })

  it('abandons a stream that accepts nothing for five minutes, and needs a quorum', async () => {
    await using ensemble = await openEnsemble(3, { seed: 1 })
    const stuck = sink(count => count === 2 && ensemble.advance(300_001))
    expect(await codeOf(ensemble.peers.get(1)!.backup(stuck))).to.equal('CONNECTION_LOSS')
    ensemble.partition([[2, 3]])
    expect(await codeOf(backupOf(ensemble.peers.get(1)!, { timeout: 5000 }))).to.equal('CONNECTION_LOSS')
  })
})
