/** The locks for a store that knows nothing of processes, and the warnings of a peer about its store. */
import { createHash } from 'node:crypto'
import { chmod, cp, readdir, readFile, rename, rm, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { HostLocks } from '../../../lib/store/file/host-locks.ts'
import { locksOf } from '../../../lib/store/file/store-locks.ts'
import { knowsAbsence } from '../../../lib/store/lock-id.ts'
import { MemoryStore } from '../../../lib/store/memory-store.ts'
import { openPeerStore } from '../../../lib/store/peer-store.ts'
import type { Store } from '../../../lib/store/store.ts'
import { Heard } from '../../support/refusal.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const OVERLAYFS = 0x794c7630

describe('the locks of a host', function () {
  this.timeout(30_000)
  const all: HostLocks[] = []
  const open = (temporaryFolders: string[], kernel = 'one') =>
    all[all.push(new HostLocks('bucket/shop/', { temporaryFolders, kernel: async () => kernel })) - 1]!
  afterEach(() => Promise.all(all.splice(0).map(each => each.close())))

  /** Leaves the files of a process whose lock is free, and which has not written its end. */
  async function crash(folder: string): Promise<string> {
    const locks = open([folder])
    const id = await locks.hold()
    await rename(folder, `${folder}.aside`)
    await locks.close()
    await rename(`${folder}.aside`, folder)
    return id
  }

  it('have ids that release 0.4 reads, and files that later releases find', async () => {
    const folder = testFolder()
    const id = await open([folder]).hold()
    expect(id)
      .to.match(/^\d{1,10}-[\da-f]{16}$/)
      .and.match(new RegExp(`^0${process.pid}-`))
    const own = join(folder, `vivarium-locks-${process.getuid!()}`, 'cb03fa5fe79b43bf5bdecfe9eaf4582f', id)
    expect(await readdir(own, { recursive: true })).to.include.members(['inode', 'lock/held', 'lock/LOCK'])
    const { dev, ino, birthtimeNs } = await stat(join(own, 'lock/held'), { bigint: true })
    const device = birthtimeNs !== 0n && (await statfs(own)).type === OVERLAYFS ? 0 : dev
    const digest = createHash('sha256').update(`one ${device} ${ino} ${birthtimeNs}`).digest('hex')
    expect((await readFile(join(own, 'inode'), 'utf8')).split(' ')[0]).to.equal(digest.slice(0, 32))
  })

  it('prove an end by any folder that two processes share', async () => {
    const shared = testFolder()
    const [first, second] = [open([testFolder(), shared]), open([join(testFolder(), 'none'), shared])]
    const id = await first.hold()
    expect(await second.stateOf(id)).to.equal('running')
    await first.close()
    expect(await second.stateOf(id)).to.equal('ended')
  })

  it('prove a crash only under the same kernel, since the disk may be a clone', async () => {
    const folder = testFolder()
    const id = await crash(folder)
    expect(await open([folder], 'another').stateOf(id)).to.equal('missing')
    expect(await open([folder]).stateOf(id)).to.equal('ended')
  })

  it('prove nothing by a copied or emptied folder, and are taken again', async () => {
    const [folder, copy] = [testFolder(), testFolder()]
    const owner = open([folder])
    const id = await owner.hold()
    await cp(folder, copy, { recursive: true })
    await rm(join(folder, (await readdir(folder))[0]!), { recursive: true })
    expect(await open([folder, copy]).stateOf(id)).to.equal('missing')
    expect(await owner.hold()).to.equal(id)
    expect(await open([folder, copy]).stateOf(id)).to.equal('running')
  })

  it('use no folder that other users can write', async () => {
    const folder = testFolder()
    const id = await crash(folder)
    await chmod(join(folder, (await readdir(folder))[0]!), 0o777)
    expect([await open([folder]).hold(), await open([folder]).stateOf(id)]).to.deep.equal(['', 'missing'])
  })

  it('never count as a missing pod', async () => {
    const [lock, pod] = [await open([testFolder()]).hold(), 'shop-0/uid/app/1/a']
    const pairs = [
      [lock, lock],
      [lock, pod],
      [pod, lock],
      ['', pod],
      [pod, pod],
    ] as const
    expect(pairs.map(([own, other]) => knowsAbsence(own, other))).to.deep.equal([false, false, false, false, true])
    expect(locksOf('kubernetes://shop')).to.equal(undefined)
  })
})

describe('a peer that opens its store', () => {
  async function warningsOf(store: string | Store, leaseMs?: number, node?: string): Promise<string> {
    const logger = new Heard()
    await (await openPeerStore({ store, leaseMs, node, logger })).close?.()
    return logger.lines.join()
  }

  it('warns if that has neither proof nor lease', async () => {
    const withProof = new MemoryStore().open()
    const without = { ...withProof, processes: undefined }
    expect(await warningsOf(without)).to.include('VIVARIUM_STORE_LEASE_MS')
    expect([await warningsOf(without, 20_000), await warningsOf(withProof)]).to.deep.equal(['', ''])
  })

  it('warns in a pod if nothing names its node', async () => {
    const { env } = process
    const onS3 = (node?: string) => warningsOf('s3://bucket/shop', 20_000, node)
    try {
      process.env = { AWS_REGION: 'us-east-1', AWS_ENDPOINT_URL: 'http://127.0.0.1:1' }
      expect(await onS3()).to.equal('')
      process.env = { ...process.env, KUBERNETES_SERVICE_HOST: '127.0.0.1' }
      expect(await onS3()).to.include('VIVARIUM_NODE')
      expect([await onS3('web-1'), await warningsOf(pathToFileURL(testFolder()).href)]).to.deep.equal(['', ''])
    } finally {
      process.env = env
    }
  })

  it('warns of a stray character in the URL, unless it is percent-encoded', async () => {
    const url = pathToFileURL(testFolder()).href
    for (const stray of `;,"'`) expect(await warningsOf(url + stray)).to.include(`has the character ${stray}`)
    expect(await warningsOf(`${url}%2C`)).to.equal('')
  })
})
