import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { expect } from 'chai'
import { Replica } from '../../../../lib/core/replica.ts'
import { baseBytes, changesBytes, mergeLayers, pathsIn } from '../../../../lib/fleet/store/uploads/backup-layers.ts'
import { ChangedPaths } from '../../../../lib/fleet/store/uploads/changed-paths.ts'
import { planRound, type RoundFacts, type RoundPlan } from '../../../../lib/fleet/store/uploads/round-plan.ts'
import {
  isBaseDue,
  planUpload,
  type UploadFacts,
  type UploadPlan,
} from '../../../../lib/fleet/store/uploads/upload-plan.ts'
import { readBackup } from '../../../../lib/host/backup/read-backup.ts'
import { type Zxid, zxid } from '../../../../lib/model/zxid.ts'
import { chunksOf } from '../../../../lib/storage/snapshot-chunks.ts'
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import { refused } from '../../../support/refusal.ts'

describe('planRound', () => {
  const usual = { isAwaited: false, pacedMs: 0, pauseMs: 600, backupAgeMs: 100, indexAgeMs: 100, isBehind: true }
  const rows: [string, Partial<RoundFacts>, RoundPlan][] = [
    ['uploads without a read of a recent index', {}, 'upload'],
    ['reads an old index first', { indexAgeMs: 1200 }, 'read'],
    ['reads the index of a backup that is complete', { isBehind: false }, 'read'],
    ['lets a caller wait for the pace', { isAwaited: true, pacedMs: 900, backupAgeMs: 600 }, { waitMs: 900 }],
    ['waits for the pace no longer than the pause', { pacedMs: 900 }, { waitMs: 500 }],
    ['sends small changes after the pause, whatever the pace', { pacedMs: 900, backupAgeMs: 600 }, 'inline'],
  ]
  for (const [name, facts, plan] of rows) it(name, () => expect(planRound({ ...usual, ...facts })).to.eql(plan))
})

describe('planUpload', () => {
  const usual = { allowsBase: true, limits: { maxBytes: 64e6, inlineBytesMax: 128e3 } }
  const rows: [string, number[], number, UploadPlan, Partial<UploadFacts>?][] = [
    ['puts small changes into the index', [1e6], 500, 'inline'],
    ['uploads small changes that were sent many times', [1e6], 500, { keeps: 1 }, { resentBytes: 40e3 }],
    ['keeps a larger upload', [1e6, 20e3], 5e3, { keeps: 2 }],
    ['merges uploads of a similar size', [1e6, 80e3, 10e3, 5e3], 5e3, { keeps: 2 }],
    ['merges no more than a store takes in time', [20e6, 800e3, 400e3], 400e3, { keeps: 2 }],
    ['takes a base when the new changes are as large', [1e6], 1e6, 'base'],
    ['goes on with changes while a base must wait', [1e6], 1e6, { keeps: 1 }, { allowsBase: false }],
    ['never passes the limit', [40e6, 20e6], 5e6, 'base', { allowsBase: false }],
    ['lets changes follow a base at the limit', [64e6], 5e6, { keeps: 1 }],
    ['merges no uploads of a former leader', [1e6, 80e3, 10e3, 5e3], 5e3, { keeps: 4 }, { keepsMin: 4 }],
  ]
  for (const [name, sizes, bytes, plan, facts] of rows)
    it(name, () =>
      expect(planUpload({ ...usual, uploads: sizes.map(bytes => ({ bytes })), bytes, ...facts })).to.eql(plan),
    )
})

describe('isBaseDue', () => {
  const isDue = (sizes: number[], ageMs = 0) =>
    isBaseDue(
      sizes.map(bytes => ({ bytes })),
      ageMs,
      64e6,
    )

  it('holds when the changes are as large as the base, after a day, and soon after half of the limit', () => {
    expect([isDue([1e6, 1e6]), isDue([1e6], 9e7), isDue([30e6, 4e6])]).to.eql([true, true, true])
    expect([isDue([1e6, 9e5]), isDue([1e6], 8e7), isDue([20e6, 4e6])]).to.eql([false, false, false])
  })

  it('holds after 32 uploads', () => expect(isDue([20e6, ...Array(31).fill(5e3)])).to.equal(true))
})

describe('a base and its changes', () => {
  let replica: Replica
  let paths: ChangedPaths
  const aclOf = (perms: number) => [{ scheme: 'world', id: 'anyone', perms }]
  const head = () => ({ kind: 'head', ensemble: 'shop', zxid: replica.zxid, takenAt: 0 }) as const
  const changes = (after: Zxid) => Buffer.concat([...changesBytes(head(), paths.capture(after))])
  /** It compares the digest of the sum with that of the tree. */
  const verify = (...layers: Buffer[]) => readBackup(mergeLayers(layers.map(each => Readable.from([each]))), undefined)

  async function base(): Promise<Buffer> {
    const { digest, nodes } = await paths.captureBase(async () => replica.image())
    return buffer(baseBytes(head(), { digest, chunks: chunksOf([...nodes], []) }))
  }

  /** Creates a missing znode, and changes an existing one in this way. */
  function write(path: string, how: 'delete' | 'setData' | 'setAcl' = 'delete'): void {
    const [{ tree }, counter] = [replica, replica.zxid.counter + 1]
    const at = zxid(1, counter)
    if (!tree.has(path)) tree.create(path, { data: null, acl: aclOf(31), owner: undefined }, counter, at, 0)
    else if (how === 'delete') tree.delete(path, at)
    else if (how === 'setData') tree.setData(path, Buffer.of(counter), counter, at, 0)
    else tree.setAcl(path, aclOf(counter % 32), counter, at)
    replica.applied(at, 0)
  }

  beforeEach(() => {
    replica = Replica.empty()
    write('/first')
    paths = new ChangedPaths(replica, () => {})
  })

  it('A17: add up to the tree through random writes, merges and new bases', async () => {
    const random = new SeededRandom(1, 'writes')
    const writeSome = (): void => {
      for (let count = 0; count < 6; count++)
        write(`/${random.uint32() % 8}`, random.pick(['delete', 'delete', 'setData', 'setAcl'] as const))
    }
    let layers = [{ zxid: replica.zxid, bytes: await base() }]
    for (let round = 0; round < 150; round++) {
      writeSome()
      const next = round % 7 === 0 ? { zxid: replica.zxid, bytes: await base() } : undefined
      writeSome()
      layers.length = 1 + (random.uint32() % layers.length)
      layers.push({ zxid: replica.zxid, bytes: changes(layers.at(-1)!.zxid) })
      if (next !== undefined) {
        layers = [next, layers.at(-1)!]
        paths.forgetUntil(next.zxid)
      }
      await verify(...layers.map(({ bytes }) => bytes))
    }
  })

  it('leave out a znode that came and went, unless another leader may have uploaded it', () => {
    for (const path of ['/lock', '/lock']) write(path)
    expect([...paths.capture(zxid(1, 1)).znodes].map(([path]) => path)).to.eql(['/'])
    for (const path of ['/held', '/held']) write(path)
    paths.lead()
    expect([...paths.capture(zxid(1, 4)).znodes].map(([path]) => path)).to.have.members(['/', '/held'])
  })

  it('A17: add up if a new leader replaces the last changes of its predecessor, and knows only their paths', async () => {
    for (const path of ['/kept', '/gone', '/back']) write(path)
    const [first, after] = [await base(), replica.zxid]
    for (const path of ['/new', '/gone', '/back']) write(path)
    write('/kept', 'setData')
    const [inline, until] = [changes(after), replica.zxid]
    paths = new ChangedPaths(replica, () => {})
    paths.lead()
    for (const path of ['/back', '/back', '/later']) write(path)
    expect(paths.knows(after)).to.equal(false)
    paths.inherit(after, until, [...pathsIn(inline)])
    expect(paths.knows(after)).to.equal(true)
    await verify(first, changes(after))
  })

  it('inherit nothing if the new leader lacks changes after those of its predecessor', () => {
    const after = replica.zxid
    write('/inline')
    const until = replica.zxid
    write('/unseen')
    paths = new ChangedPaths(replica, () => {})
    paths.inherit(after, until, ['/inline'])
    expect(paths.knows(after)).to.equal(false)
  })

  it('keep a znode that goes while a base is captured', async () => {
    write('/lock')
    await paths.captureBase(async () => {
      const image = replica.image()
      write('/lock')
      expect([...paths.capture(zxid(1, 1)).znodes].map(([path]) => path)).to.have.members(['/', '/lock'])
      return image
    })
  })

  it('follow no state that is forgotten, or that this replica has never had', () => {
    for (const path of ['/a', '/b']) write(path)
    replica.applied(zxid(3, 1), 0)
    paths.forgetUntil(zxid(1, 2))
    const states = [zxid(1, 1), zxid(1, 2), zxid(1, 3), zxid(1, 4), zxid(2, 1), zxid(3, 1), zxid(3, 2)]
    expect(states.map(each => paths.knows(each))).to.eql([false, true, true, false, false, true, false])
  })

  it('A17: add up if the changes have several large znodes', async () => {
    const [whole, after] = [await base(), replica.zxid]
    for (const path of ['/a', '/b', '/c']) {
      write(path)
      replica.tree.setData(path, Buffer.alloc(30_000, path), replica.zxid.counter, replica.zxid, 0)
    }
    await verify(whole, changes(after))
  })

  it('are refused with a gap, or without their end', async () => {
    const whole = await base()
    for (const path of ['/a', '/b']) write(path)
    await refused(verify(whole, changes(zxid(1, 2))), 'BACKUP_DAMAGED')
    await refused(verify(whole, changes(zxid(1, 1)).subarray(0, -3)), 'BACKUP_DAMAGED')
  })
})
