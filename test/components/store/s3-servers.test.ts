import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import * as sdk from '@aws-sdk/client-s3'
import { expect } from 'chai'
import { checkConditionalWrites } from '../../../lib/store/conditional-writes.ts'
import { openPeerStore } from '../../../lib/store/peer-store.ts'
import { openClient } from '../../../lib/store/s3/s3-client.ts'
import { S3Store } from '../../../lib/store/s3/s3-store.ts'
import { Heard, refused, rejectionOf } from '../../support/refusal.ts'
import { type Behaviour, refusal, startBucket } from '../../support/stores/bucket.ts'
import { SkippingClock } from '../../support/stores/skipping-clock.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'

const { signal } = new AbortController()

async function open(behaviour: Behaviour) {
  const clock = new SkippingClock()
  const bucket = await startBucket(behaviour, () => clock.now())
  const store = new S3Store({ bucket: 'bucket', prefix: '' }, clock)
  return {
    ...bucket,
    clock,
    store,
    check: () => checkConditionalWrites(store, { clock: new VirtualClock(), signal }),
    examine: () => store.traits.server.examine(signal),
    read: async () => (await store.read('a', signal))!,
    write: (text: string, expected?: string) => store.write('a', Buffer.from(text), expected, signal),
  }
}

describe('the store at s3://', () => {
  const fit: Record<string, Behaviour> = {
    'limits the writes of a key by 429': { limit: refusal(429, 'TooManyRequests') },
    'limits the writes of a key by 503': { limit: refusal(503, 'SlowDown') },
    'is behind a proxy that answers 429 without XML': { limit: { status: 429, body: 'slow down' } },
    'answers 409 to concurrent writes': { limit: refusal(409, 'ConcurrentModification') },
    'matches only an ETag without quotes': { matches: (ifMatch, tag) => ifMatch === tag },
    'ignores an ETag without quotes': { matches: (ifMatch, tag) => ifMatch === `"${tag}"` || !ifMatch.includes('"') },
    'marks its ETags as weak': { hasWeakTags: true },
  }
  for (const [name, behaviour] of Object.entries(fit))
    it(`compares and sets on a server that ${name}`, async () => {
      using bucket = await open(behaviour)
      await bucket.write('first')
      expect(await bucket.write('wrong', '"0"')).to.equal(undefined)
      const { version } = await bucket.read()
      expect(await bucket.write('second', version)).to.equal((await bucket.read()).version)
      expect([await bucket.write('stale', version), await bucket.write('new')]).to.eql([undefined, undefined])
      expect(Buffer.from((await bucket.read()).data).toString()).to.equal('second')
      await bucket.check()
    })

  const unfit: Record<string, Behaviour> = {
    'expects an old version': { matches: () => true, limit: refusal(429, 'SlowDown') },
    'has not changed the version': { matches: () => false },
    '501 NotImplemented': { onPut: () => refusal(501, 'NotImplemented') },
  }
  for (const [why, behaviour] of Object.entries(unfit))
    it(`refuses a server without conditional writes: ${why}`, async () => {
      using bucket = await open(behaviour)
      expect((await refused(bucket.check(), 'BAD_OPTIONS')).message).to.include(why)
    })

  it('spends none of the rate limit on a stale write, once the server has passed the check', async () => {
    using bucket = await open({ limit: refusal(429, 'TooManyRequests') })
    await bucket.check()
    await bucket.examine()
    const first = await bucket.write('first')
    const second = await bucket.write('second', first)
    bucket.clock.advanceSync(1000)
    const before = bucket.clock.now()
    expect(await bucket.write('stale', first)).to.equal(undefined)
    expect(await bucket.write('third', second)).to.be.a('string')
    expect(bucket.clock.now()).to.equal(before)
  })

  for (const status of [500, 503, 429])
    it(`tells its peer of ${status >= 500 ? 'an' : 'no'} outage when it has repeated a read after ${status}`, async () => {
      using bucket = await open({ first: refusal(status, 'SlowDown') })
      const ofPeer = await openPeerStore({ store: bucket.store, leaseMs: 20_000, logger: new Heard() })
      await bucket.check()
      expect(ofPeer.traits?.wasUnavailable?.()).to.equal(status >= 500)
    })

  it('waits for Retry-After', async () => {
    using bucket = await open({ limit: refusal(503, 'SlowDown', { 'retry-after': '7' }) })
    expect(await bucket.write('second', await bucket.write('first'))).to.be.a('string')
    expect(bucket.clock.now()).to.be.within(7000, 7100)
  })

  for (const code of ['ServiceUnavailable', 'SlowDown'])
    it(`does not report a write as refused that has taken effect behind 503 ${code}`, async () => {
      const onPut: Behaviour['onPut'] = write => {
        const reply = write()
        return reply.status === 200 ? refusal(503, code) : reply
      }
      using bucket = await open({ onPut })
      expect((await rejectionOf(bucket.write('first'))).message).to.include('the outcome is unknown')
    })
})

describe('the requests of the store at s3://', () => {
  it('share a connection, except after a refused write', async () => {
    using bucket = await open({})
    let version: string | undefined
    for (let count = 0; count < 10; count++) version = await bucket.write('next', version)
    expect(bucket.connections()).to.equal(1)
    expect(await bucket.write('new')).to.equal(undefined)
    await bucket.write('last', version)
    expect(bucket.connections()).to.equal(2)
  })

  for (const [ignoresMissing, methods] of [
    [false, ['PUT']],
    [true, ['HEAD', 'PUT']],
  ] as const)
    it(`are ${methods} for a write if the server ${ignoresMissing ? 'ignores' : 'obeys'} If-Match on a missing object`, async () => {
      using bucket = await open({ ignoresMissing })
      await bucket.check()
      await bucket.examine()
      expect([...bucket.objects.keys()]).to.eql(['check'])
      const first = await bucket.write('first')
      bucket.methods.length = 0
      const second = await bucket.write('second', first)
      expect(bucket.methods).to.eql(methods)
      await bucket.store.delete('a', signal)
      expect([await bucket.write('third', second), await bucket.read()]).to.eql([undefined, undefined])
    })

  it('keep the HEAD before a retry', async () => {
    using bucket = await open({ limit: refusal(429, 'TooManyRequests') })
    await bucket.check()
    await bucket.examine()
    bucket.clock.advanceSync(60_000)
    const first = await bucket.write('first')
    bucket.methods.length = 0
    await bucket.write('second', first)
    expect(bucket.methods.join()).to.match(/^PUT(,HEAD,PUT)+$/)
  })

  for (const limit of [refusal(429, 'TooManyRequests'), refusal(503, 'SlowDown')])
    it(`show that a server keeps throttling by ${limit.status}, until it has stopped for a minute`, async () => {
      using bucket = await open({ limit })
      const { server: serverTraits } = bucket.store.traits
      await bucket.check()
      await bucket.examine()
      let version = await bucket.write('second', await bucket.write('first'))
      expect(serverTraits.throttling).to.equal(undefined)
      for (let count = 0; count < 4; count++) version = await bucket.write('next', version)
      expect(serverTraits.throttling).to.include('keeps throttling')
      bucket.clock.advanceSync(60_000)
      expect(serverTraits.throttling).to.equal(undefined)
    })

  it('take renewed credentials from their file, and read it at most every 2 s', async () => {
    let valid = 'first'
    const refuses: Behaviour['refuses'] = ({ headers }) =>
      headers.authorization!.includes(`=${valid}/`) ? undefined : refusal(403, 'InvalidAccessKeyId')
    using bucket = await open({ refuses })
    const file = join(testFolder(), 'credentials')
    const save = () => writeFile(file, `[default]\naws_access_key_id = ${valid}\naws_secret_access_key = a\n`)
    const before = { ...process.env }
    const { AWS_ENDPOINT_URL_S3, AWS_EC2_METADATA_DISABLED } = before
    const clear = () => {
      for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name]
    }
    clear()
    const files = { AWS_CONFIG_FILE: `${file}.none`, AWS_SHARED_CREDENTIALS_FILE: file }
    Object.assign(process.env, { AWS_ENDPOINT_URL_S3, AWS_EC2_METADATA_DISABLED }, files)
    const store = new S3Store({ bucket: 'bucket', prefix: '' }, bucket.clock)
    const write = (expected?: string) => store.write('a', Buffer.from(valid), expected, signal)
    try {
      expect((await rejectionOf(write())).name).to.equal('CredentialsProviderError')
      await save()
      bucket.clock.advanceSync(2000)
      const first = await write()
      valid = 'second'
      await save()
      expect((await rejectionOf(write(first))).message).to.include('403')
      bucket.clock.advanceSync(2000)
      expect(await write(first)).to.be.a('string')
      expect(Buffer.from((await store.read('a', signal))!.data).toString()).to.equal('second')
    } finally {
      await store.close()
      clear()
      Object.assign(process.env, before)
    }
  })
})

describe('the store at s3://, with an AWS profile', () => {
  const rows: [string, string, NodeJS.ProcessEnv, string][] = [
    ['its region', '[default]\nregion = eu-central-1', { AWS_ENDPOINT_URL: 'URL' }, 'eu-central-1'],
    ['its endpoint', '[default]\nendpoint_url = URL', {}, 'us-east-1'],
    [
      'the region and the endpoint for S3 of a named one',
      '[profile shop]\nregion = auto\naws_access_key_id = a\naws_secret_access_key = b\nservices = own\n[services own]\ns3 =\n  endpoint_url = URL',
      { AWS_PROFILE: 'shop' },
      'auto',
    ],
    ['the variable first', '[default]\nregion = auto\nendpoint_url = URL', { AWS_REGION: 'garage' }, 'garage'],
  ]
  for (const [what, config, variables, region] of rows)
    it(`takes ${what}`, async () => {
      const seen: string[] = []
      const server = createServer(({ url, headers }, response) => {
        seen.push(url!.split('?')[0]!, headers.authorization!.split('/')[2]!)
        response.writeHead(404).end('<Error><Code>NoSuchKey</Code></Error>')
      })
      await once(server.listen(0, '127.0.0.1'), 'listening')
      const url = `http://localhost:${(server.address() as AddressInfo).port}`
      const [file, before] = [join(testFolder(), 'config'), { ...process.env }]
      await writeFile(file, config.replace('URL', url))
      for (const name of Object.keys(before)) if (name.startsWith('AWS_')) delete process.env[name]
      const access = { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test', AWS_EC2_METADATA_DISABLED: 'true' }
      const files = { AWS_CONFIG_FILE: file, AWS_SHARED_CREDENTIALS_FILE: `${file}.none` }
      Object.assign(process.env, access, files, JSON.parse(JSON.stringify(variables).replace('URL"}', `${url}"}`)))
      const store = new S3Store({ bucket: 'bucket', prefix: '' })
      try {
        // Without the endpoint, a request would go to Amazon.
        const { client, isAmazon } = await openClient(sdk)
        client.destroy()
        expect(isAmazon).to.equal(false)
        await store.read('a', signal)
        expect(seen).to.eql(['/bucket/a', region])
      } finally {
        await store.close()
        server.close()
        for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name]
        Object.assign(process.env, before)
      }
    })
})

describe("the store at s3://, with a clock that differs from the server's", () => {
  const HOUR_MS = 3_600_000

  it('makes each kind of call after each change of the difference, and each write once', async () => {
    let [aheadMs, puts] = [0, 0]
    const onPut: Behaviour['onPut'] = write => {
      puts++
      return write()
    }
    using bucket = await open({ aheadMs: () => aheadMs, onPut })
    const versions = ['"1"', '"3"']
    const calls = [
      async () => expect(await bucket.write('first')).to.be.a('string'),
      async () => expect(await bucket.write('second', versions.shift())).to.equal((await bucket.read()).version),
      async () => expect(await bucket.write('new')).to.equal(undefined),
      async () => expect(await bucket.store.hasObject('a', signal)).to.equal(true),
      async () => expect((await Promise.all([bucket.read(), bucket.read()]))[1].data).to.have.length(6),
      () => bucket.store.delete('a', signal),
    ]
    for (const differences of [
      [HOUR_MS, 0],
      [0, -HOUR_MS],
    ])
      for (const [at, call] of calls.entries()) {
        aheadMs = differences[at % 2]!
        await call()
      }
    expect(puts).to.equal(6)
  })

  for (const [status, aheadMs, expected] of [
    [403, 0, 1],
    [403, HOUR_MS / 6, 2],
    [500, HOUR_MS / 6, 1],
  ] as const)
    it(`sends a write ${expected} times that gets ${status} from a server ${aheadMs} ms ahead`, async () => {
      let puts = 0
      const onPut = () => {
        puts++
        return refusal(status, 'Refused')
      }
      using bucket = await open({ aheadMs: () => aheadMs, onPut })
      expect((await rejectionOf(bucket.write('first'))).message).to.include(`answers ${status}`)
      expect(puts).to.equal(expected)
    })
})
