/** `vivarium import` brings no expired entry of a shared map back. */
import { createWriteStream } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { connect, sharedMap } from '../../../lib/index.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { exits, type OpenPeer, openPeer } from './trees.ts'

const HOUR = 3_600_000
const RECORD = { '/codes': HOUR }

/** An export of a map with one entry that has expired, and one that has not. */
function exportOf(mapTtls: unknown, ...more: object[]): string {
  const lines = [
    { format: 'vivarium-export', version: 1, mapTtls },
    { path: '/codes' },
    { path: '/codes/4711', text: '"ann"', mtime: Date.now() - 2 * HOUR },
    { path: '/codes/new', text: '"bob"', mtime: Date.now() },
    ...more,
    { end: true },
  ]
  return lines.map(line => JSON.stringify(line)).join('\n')
}

describe('an import of a map with a ttl', () => {
  let target: OpenPeer
  const load = (code: number, stdin: string, ...flags: string[]) =>
    exits(code, ['import', '-', '--server', target.server, '--yes', ...flags], { stdin })
  const keysAt = async (path: string) => [...(await sharedMap(target.zk, path, { ttl: HOUR })).keys()]

  beforeEach(async () => {
    target = await openPeer()
  })
  afterEach(() => target.peer.close())

  it('leaves expired entries out, and names no key', async () => {
    const { stderr } = await load(0, exportOf(RECORD), '--to', '/copy')
    expect([await keysAt('/copy'), stderr]).to.deep.equal([['new'], 'expired entries are left out: 1 of /codes\n'])
    expect((await load(2, exportOf(RECORD), '--path', '/codes/4711')).stderr).to.include('has expired')
  })

  it('keeps the znodes that are no entries', async () => {
    const old = { mtime: 1, text: '1' }
    await load(
      0,
      exportOf(
        RECORD,
        { path: '/codes/4711/child', ...old },
        { path: '/codes/%no', ...old },
        { path: '/codes/empty', mtime: 1 },
      ),
    )
    expect(await keysAt('/codes')).to.deep.equal(['new'])
    expect(await target.zk.getChildren('/codes')).to.deep.equal(['%no', '4711', 'empty', 'new'])
  })

  it("takes the target's ttl for a source without one", async () => {
    await using map = await sharedMap(target.zk, '/codes', { ttl: HOUR })
    await map.set('own', 'eve')
    await map.close()
    await load(0, exportOf(undefined, { path: '/codes/untimed', text: '1' }))
    expect(await keysAt('/codes')).to.deep.equal(['new', 'own', 'untimed'])
  })

  it('finds the ttl of an export, also of a map below a chroot', async () => {
    const map = await sharedMap(target.zk.chroot('/app'), '/codes', { ttl: HOUR })
    await target.zk.create('/app', undefined)
    await map.set('own', 'eve')
    await map.close()
    for (const [chroot, path] of [
      ['', '/app/codes'],
      ['/app', '/codes'],
    ] as const) {
      const { stdout } = await exits(0, ['export', '/', '--server', target.server + chroot])
      expect(JSON.parse(stdout.split('\n')[0]!).mapTtls).to.deep.equal({ [path]: HOUR })
      expect(stdout).not.to.include('vivarium-ttl')
    }
  })

  it('finds the ttl of a backup, and does not import its record', async () => {
    const source = await openPeer()
    await using peer = source.peer
    const map = await sharedMap(source.zk, '/codes', { ttl: 1 })
    await map.set('4711', 'ann')
    await map.close()
    const file = join(testFolder(), 'backup')
    await peer.backup(createWriteStream(file))
    expect(await source.zk.getChildren('/codes')).to.deep.equal(['4711'])
    await exits(0, ['import', file, '--server', target.server, '--yes'])
    expect(await target.zk.getChildren('/codes')).to.deep.equal([])
    expect((await target.zk.getChildren('/zookeeper')).join()).not.to.include('vivarium-ttl')
  })

  it('finds the ttl that connect() has recorded where TTL znodes are disabled', async () => {
    const { peer, server } = await openPeer({ extendedTypesEnabled: false })
    await using _ = peer
    const zk = await connect(server)
    await (await sharedMap(zk, '/codes', { ttl: HOUR })).set('4711', 'ann')
    await zk.close()
    expect((await exits(0, ['export', '/codes', '--server', server])).stdout).to.include(JSON.stringify(RECORD))
  })

  it('refuses an invalid ttl', async () => {
    for (const ttls of [null, 5, { '/codes': 0 }]) expect((await load(65, exportOf(ttls))).stderr).to.include('mapTtls')
  })

  it('takes every entry if neither side has one', async () => {
    await load(0, exportOf(undefined))
    expect(await keysAt('/codes')).to.deep.equal(['4711', 'new'])
  })
})
