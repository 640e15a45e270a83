import { expect } from 'chai'
import { checkConditionalWrites } from '../../../lib/store/conditional-writes.ts'
import { S3Store } from '../../../lib/store/s3/s3-store.ts'
import { rejectionOf } from '../../support/refusal.ts'
import { type Behaviour, refusal, startBucket, withoutVersionDeletes } from '../../support/stores/bucket.ts'
import { eventually } from '../../support/until.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'

const { signal } = new AbortController()
const DATA = Buffer.from('data')

async function open(behaviour: Behaviour) {
  const clock = new VirtualClock()
  const bucket = await startBucket(behaviour)
  const newStore = () => new S3Store({ bucket: 'bucket', prefix: '' }, clock)
  const store = newStore()
  async function rewrite(count: number, by = store): Promise<void> {
    let version = (await by.read('a', signal))?.version
    for (let at = 0; at < count; at++) {
      version = await by.write('a', DATA, version, signal)
      expect(version).to.be.a('string')
    }
  }
  async function start(): Promise<void> {
    await checkConditionalWrites(store, { clock, signal })
    await store.traits.server.examine(signal)
  }
  /** The kinds of the versions of the object, oldest first. */
  const kinds = () => (bucket.objects.get('a') ?? []).map(({ id, body }) => (body ? id.replace(/\d+/, '') : 'marker'))
  return { ...bucket, clock, store, newStore, rewrite, start, kinds }
}

describe('the store at s3://, in a bucket with versioning', () => {
  it('leaves only the current versions, also of its checks', async () => {
    using bucket = await open({ versioning: 'enabled', ignoresMissing: true })
    await bucket.start()
    await bucket.rewrite(30)
    await bucket.store.close()
    expect([...bucket.objects].map(([key, { length }]) => `${key} ${length}`)).to.have.members(['check 1', 'a 1'])
  })

  it('deletes the version that another process has written, once it has replaced that', async () => {
    using bucket = await open({ versioning: 'enabled' })
    await bucket.rewrite(1, bucket.newStore())
    await bucket.rewrite(1)
    await bucket.store.close()
    expect(bucket.kinds()).to.eql(['v'])
  })

  it('never deletes the version null, which is the current one while versioning is suspended', async () => {
    const behaviour: Behaviour = { versioning: 'enabled' }
    using bucket = await open(behaviour)
    await bucket.start()
    await bucket.rewrite(2)
    behaviour.versioning = 'suspended'
    await bucket.rewrite(3)
    behaviour.versioning = 'enabled'
    await bucket.rewrite(2)
    await bucket.store.close()
    expect(bucket.kinds()).to.eql(['null', 'v'])
  })

  it('begins to delete when a suspended versioning is enabled again', async () => {
    const behaviour: Behaviour = { versioning: 'enabled' }
    using bucket = await open(behaviour)
    await bucket.rewrite(1)
    behaviour.versioning = 'suspended'
    await bucket.rewrite(1)
    await bucket.store.traits.server.examine(signal)
    behaviour.versioning = 'enabled'
    await bucket.rewrite(5)
    await bucket.store.close()
    expect(bucket.kinds()).to.eql(['v', 'null', 'v'])
  })

  it('leaves the marker of a deleted object that has a version which it does not know', async () => {
    const behaviour: Behaviour = { versioning: 'suspended' }
    using bucket = await open(behaviour)
    await bucket.rewrite(1)
    behaviour.versioning = 'enabled'
    await bucket.rewrite(2)
    await bucket.store.delete('a', signal)
    await bucket.store.delete('a', signal)
    await bucket.store.close()
    expect(bucket.kinds()).to.eql(['null', 'marker'])
  })

  it('deletes no marker before its versions, and reports deletes that keep failing', async () => {
    const behaviour: Behaviour = { versioning: 'enabled' }
    using bucket = await open(behaviour)
    const { clock, store } = bucket
    await bucket.start()
    await bucket.rewrite(1)
    const ending = `versionId=${bucket.objects.get('a')![0]!.id}`
    behaviour.refuses = ({ url }) => (url!.split(/[?&]/).includes(ending) ? refusal(500, 'InternalError') : undefined)
    await store.delete('a', signal)
    const later = (check: () => void) =>
      eventually(() => {
        clock.advanceSync(1000)
        check()
      })
    await later(() => expect(store.traits.server.keptVersions).to.include({ isForbidden: false }))
    expect(bucket.kinds()).to.eql(['v', 'marker'])
    behaviour.refuses = undefined
    await later(() => expect([bucket.kinds(), store.traits.server.keptVersions]).to.eql([[], undefined]))
  })

  it('deletes nothing for a write that is refused, or has no answer', async () => {
    let fails = false
    using bucket = await open({ versioning: 'enabled', onPut: write => (fails ? refusal(500, 'Internal') : write()) })
    const { store } = bucket
    await bucket.rewrite(1)
    const { version } = (await store.read('a', signal))!
    expect(await store.write('a', DATA, undefined, signal)).to.equal(undefined)
    fails = true
    await rejectionOf(store.write('a', DATA, version, signal))
    fails = false
    await store.close()
    expect(bucket.kinds()).to.eql(['v'])
  })

  it('knows after its start that it lacks the right, and writes go on', async () => {
    using bucket = await open({ versioning: 'enabled', refuses: withoutVersionDeletes })
    await bucket.start()
    const { isForbidden, message } = bucket.store.traits.server.keptVersions!
    expect([isForbidden, message.includes('s3:DeleteObjectVersion')]).to.eql([true, true])
    await bucket.rewrite(3)
    await bucket.store.close()
  })

  for (const [what, behaviour, keepsDeleted] of [
    [
      'keeps deleted data if it cannot delete versions',
      { versioning: 'enabled', refuses: withoutVersionDeletes },
      true,
    ],
    ['frees deleted data if it can', { versioning: 'enabled' }, false],
    ['frees deleted data without versioning', {}, false],
  ] as const)
    it(`A49: says that it ${what}`, async () => {
      using bucket = await open(behaviour)
      await bucket.start()
      expect(bucket.store.traits.keepsDeleted!()).to.equal(keepsDeleted)
      await bucket.store.close()
    })

  const withoutVersions: Record<string, Behaviour['refuses']> = {
    'takes the delete of a version for that of the object': undefined,
    'has no such delete': request => withoutVersionDeletes(request) && refusal(501, 'NotImplemented'),
  }
  for (const [what, refuses] of Object.entries(withoutVersions))
    it(`keeps its objects on a server that only names versions, and ${what}`, async () => {
      using bucket = await open({ versioning: 'pretended', refuses })
      await bucket.start()
      await bucket.rewrite(10)
      await bucket.store.close()
      expect([...bucket.objects.keys()]).to.eql(['check', 'a'])
      expect(bucket.store.traits.server.keptVersions).to.equal(undefined)
    })
})
