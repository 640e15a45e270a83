/** A fleet with a store between this release and the real code of 0.4, which compares no stores. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import type { Peer } from '../../../lib/index.js'
import { testFolder } from '../../support/temporary-folders.js'
import { buildRelease, hasCommit, present, type Release } from './releases.js'

const RELEASE_0_4 = 'eaa06d90'

describe(`a store beside ${RELEASE_0_4}`, function () {
  this.timeout(120_000)
  const folder = testFolder()
  const peers: Peer[] = []
  let old: Release
  before(async function () {
    if (!hasCommit(RELEASE_0_4)) {
      console.log(`      skipped: this copy of the repository does not have the commit ${RELEASE_0_4}`)
      this.skip()
    }
    old = await buildRelease(RELEASE_0_4, join(folder, RELEASE_0_4))
  })
  afterEach(() => Promise.all(peers.splice(0).map(peer => peer.close())))

  const urlOf = (name: string) => pathToFileURL(join(folder, name)).href

  /** Opens a member, which must see the writes of all before it, and adds one. */
  async function open(release: Release, store: string, dataDir = ':memory:'): Promise<Peer> {
    const transport = release.tcp({ host: '127.0.0.1', port: 0, secret: 'the secret of both releases' })
    const peer = await release.Peer.open({ store, dataDir, transport, bootstrap: 'single' })
    const count = peers.push(peer)
    const zk = await peer.client()
    await zk.create(`/${count}`)
    for (let each = 1; each < count; each++) await zk.get(`/${each}`)
    expect(peer.health().causes.map(({ code }) => code)).not.to.include('store-conflict')
    return peer
  }

  it('keeps every write in a rollout of two instances, and in one back', async () => {
    for (const release of [old, old, present, present, old, old]) {
      await open(release, urlOf('rollout'))
      await peers.at(-3)?.close()
    }
  })

  it('opens a directory that remembers the URL of its store', async () => {
    const [store, dataDir] = [urlOf('disk'), join(folder, 'data')]
    for (const release of [old, present, old, present]) await (await open(release, store, dataDir)).close()
    const file = readdirSync(dataDir).find(name => /join/i.test(name))!
    expect(readFileSync(join(dataDir, file), 'utf8')).to.include(`"storeUrl":"${store}"`)
  })
})
