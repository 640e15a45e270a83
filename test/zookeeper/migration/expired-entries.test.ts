/** `vivarium import` brings no expired entry of a shared map back. */
import { expect } from 'chai'
import { sharedMap } from '../../../lib/index.js'
import { exits, type OpenPeer, openPeer } from './trees.js'

const HOUR = 3_600_000
const RECORD = JSON.stringify({ sharedMap: { ttl: HOUR } })

/** An export of a map with one entry that has expired, and one that has not. */
function exportOf(record: string | undefined, ...more: object[]): string {
  const lines = [
    { format: 'vivarium-export', version: 1 },
    { path: '/codes', text: record },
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

  it('takes every entry if neither side has one', async () => {
    await load(0, exportOf(undefined))
    expect(await keysAt('/codes')).to.deep.equal(['4711', 'new'])
  })
})
