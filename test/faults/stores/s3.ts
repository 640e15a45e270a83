/** The store at `s3://`, against MinIO. */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import {
  CreateBucketCommand,
  ListObjectVersionsCommand,
  PutBucketVersioningCommand,
  PutObjectCommand,
} from '@aws-sdk/client-s3'
import { expect } from 'chai'
import { systemClock } from '../../../lib/platform/clock.ts'
import { EncryptedStore } from '../../../lib/store/encrypted-store.ts'
import { openStore, type Store } from '../../../lib/store/index.ts'
import { storeChecks } from '../../../lib/testing/compliance/index.ts'
import { expectMove, expectSeed } from '../../components/store/moved-store.ts'
import { refused, rejectionOf } from '../../support/refusal.ts'
import { runChecks } from '../../support/run-checks.ts'
import { expectNoLoss } from '../../support/stores/killed-writers.ts'
import { type Minio, startMinio } from '../../support/stores/minio.ts'
import { eventually } from '../../support/until.ts'
import { expectRestart } from './restart.ts'

const { signal } = new AbortController()
const DATA = Buffer.from('data')

describe('the store at s3://', () => {
  let minio: Minio
  const stores: Store[] = []
  const newUrl = () => `s3://${minio.bucket}/${randomUUID()}`
  async function open(url = newUrl(), env = {}): Promise<Store> {
    Object.assign(process.env, env)
    stores.push(await openStore(url))
    return stores.at(-1)!
  }
  before(async () => {
    minio = await startMinio()
  })
  beforeEach(() => void Object.assign(process.env, minio.env))
  afterEach(() => Promise.all(stores.splice(0).map(store => store.close!())))
  after(() => minio.stop())

  const create = (url = newUrl()) => ({ open: () => openStore(url) })
  runChecks('complies:', storeChecks({ create }))

  it("keeps a tree over a restart, from the peer's own thread", () => expectRestart(newUrl(), true))

  it('loses no acknowledged write when all instances are killed', async function () {
    this.timeout(300_000)
    await expectNoLoss({ VIVARIUM_STORE: newUrl(), VIVARIUM_STORE_LEASE_MS: '3000' })
  })

  describe('with versioning', () => {
    const Bucket = 'versions'
    const create = (url = `s3://${Bucket}/${randomUUID()}`) => ({ open: () => openStore(url) })
    before(async () => {
      await minio.client.send(new CreateBucketCommand({ Bucket }))
      await minio.client.send(
        new PutBucketVersioningCommand({ Bucket, VersioningConfiguration: { Status: 'Enabled' } }),
      )
    })

    runChecks('complies:', storeChecks({ create }))

    it('keeps only the current version of an object, and nothing of a deleted one', async () => {
      const store = await open(`s3://${Bucket}/few`)
      let version: string | undefined
      for (let count = 0; count < 300; count++) {
        version = await store.write('a', Buffer.from(`${count}`), version, signal)
        expect(version).to.be.a('string')
      }
      await store.write('b', DATA, undefined, signal)
      await store.delete('b', signal)
      await eventually(async () => {
        const all = await minio.client.send(new ListObjectVersionsCommand({ Bucket, Prefix: 'few/' }))
        expect([all.Versions?.map(({ ETag }) => ETag), all.DeleteMarkers]).to.eql([[version], undefined])
      })
    })

    it('loses no acknowledged write when all instances are killed', async function () {
      this.timeout(300_000)
      await expectNoLoss({ VIVARIUM_STORE: `s3://${Bucket}/killed`, VIVARIUM_STORE_LEASE_MS: '3000' })
    })
  })

  it('takes over a running fleet from a directory', () => expectMove(newUrl()))

  it('is seeded from the backup in a directory', () => expectSeed(newUrl()))

  it('has a server that ignores If-Match on a missing object, so that the checks above cover it', async () => {
    const command = new PutObjectCommand({ Bucket: minio.bucket, Key: randomUUID(), Body: DATA, IfMatch: '"0"' })
    expect((await minio.client.send(command)).ETag).to.be.a('string')
  })

  it('takes neither a missing bucket nor wrong credentials for an empty store', async () => {
    expect((await rejectionOf((await open('s3://absent/shop')).read('a', signal))).message).to.include('NoSuchBucket')
    const store = await open(newUrl(), { AWS_SECRET_ACCESS_KEY: 'wrong' })
    expect((await rejectionOf(store.read('a', signal))).message).to.match(/403 SignatureDoesNotMatch.*s3:ListBucket/)
    expect((await rejectionOf(store.write('a', DATA, '"0"', signal))).message).to.include('403')
  })

  it('rejects a write whose answer is lost, and does not report it as refused', async () => {
    let writes = 0
    const proxy = createServer((incoming, outgoing) => {
      const { method, url: path, headers } = incoming
      const forwarded = request({ host: '127.0.0.1', port: minio.port, method, path, headers }, answer => {
        if (method === 'PUT' && ++writes === 1) outgoing.destroy()
        else answer.pipe(outgoing.writeHead(answer.statusCode!, answer.headers))
      })
      incoming.pipe(forwarded)
    })
    await once(proxy.listen(0, '127.0.0.1'), 'listening')
    try {
      const store = await open(newUrl(), {
        AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
      })
      await rejectionOf(store.write('a', DATA, undefined, signal))
      expect([Buffer.from((await store.read('a', signal))!.data), writes]).to.eql([DATA, 1])
    } finally {
      proxy.close().closeAllConnections()
    }
  })

  it('gives up on a frozen server, and goes on after it', async () => {
    const store = new EncryptedStore(await open(), { secrets: () => [DATA], clock: systemClock() })
    process.kill(minio.pid, 'SIGSTOP')
    // On a busy machine, its other threads answer until one has taken the signal.
    await eventually(() => expect(readFileSync(`/proc/${minio.pid}/status`, 'utf8')).to.match(/^State:\s+T/m))
    await refused(store.withTimeout(200).read('a', signal), 'STORE_FAILED').finally(() =>
      process.kill(minio.pid, 'SIGCONT'),
    )
    expect(await store.read('a', signal)).to.equal(undefined)
  })
})
