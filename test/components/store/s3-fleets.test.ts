import { join } from 'node:path'
import { expect } from 'chai'
import { Peer, type PeerOptions } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { Heard, refused } from '../../support/refusal.ts'
import { type Behaviour, refusal, startBucket, withoutVersionDeletes } from '../../support/stores/bucket.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { eventually } from '../../support/until.ts'

function open(options: Partial<PeerOptions> = {}): Promise<Peer> {
  const transport = tcp({ host: '127.0.0.1', port: 0, secret: 'the secret of this fleet' })
  const usual = { store: 's3://bucket/shop', bootstrap: 'single', dataDir: ':memory:', thread: false } as const
  return Peer.open({ ...usual, logger: new Heard(), transport, ...options } as PeerOptions)
}

const causeOf = (peer: Peer, wanted: string) => peer.health().causes.find(({ code }) => code === wanted)

describe('a fleet in a bucket', function () {
  this.timeout(120_000)

  it('does not begin without the right to delete versions, alone or by a bootstrap', async () => {
    using bucket = await startBucket({ versioning: 'enabled', refuses: withoutVersionDeletes })
    const [port] = await freePorts(1)
    const transport = tcp({ host: '127.0.0.1', port: port!, secret: 'the secret of this fleet' })
    for (const options of [{}, { transport, join: [`tcp://127.0.0.1:${port}`], dataDir: join(testFolder(), 'data') }])
      expect((await refused(open(options), 'BAD_OPTIONS')).message).to.include('Allow s3:DeleteObjectVersion')
    expect(bucket.objects.has('record')).to.equal(false)
  })

  it('returns without that right, and reports it until it has the right', async () => {
    const behaviour: Behaviour = { versioning: 'enabled' }
    using bucket = await startBucket(behaviour)
    {
      await using first = await open()
      await (await first.client()).create('/kept')
    }
    behaviour.refuses = withoutVersionDeletes
    await using peer = await open()
    await (await peer.client()).delete('/kept')
    expect(causeOf(peer, 'store-versions')).to.include({ blocking: false })
    behaviour.refuses = undefined
    await eventually(() =>
      expect([causeOf(peer, 'store-versions'), bucket.objects.get('backup')!.length]).to.eql([undefined, 1]),
    )
  })

  it('makes one request for each of its groups', async () => {
    using bucket = await startBucket({})
    await using peer = await open()
    const zk = await peer.client()
    await zk.create('/count')
    bucket.methods.length = 0
    for (let count = 0; count < 20; count++) await zk.set('/count', Uint8Array.of(count))
    // The record and the parts are checked now and then.
    expect(bucket.methods.length).to.be.below(40)
  })

  it('reports a bucket that keeps throttling, and names volumes and PostgreSQL', async () => {
    const behaviour: Behaviour = {}
    using _ = await startBucket(behaviour)
    await using peer = await open()
    const zk = await peer.client()
    expect(causeOf(peer, 'store-throttled')).to.equal(undefined)
    let puts = 0
    behaviour.refuses = ({ method, url }) =>
      method === 'PUT' && url!.includes('/backup?') && puts++ % 2 === 0 ? refusal(429, 'TooManyRequests') : undefined
    for (let count = 0; count < 6; count++) await zk.create(`/${count}`)
    expect(causeOf(peer, 'store-throttled')?.next).to.match(/volumes.*PostgreSQL/)
  })
})
