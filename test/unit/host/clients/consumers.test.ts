import { expect } from 'chai'
import type { Replica } from '../../../../lib/core/replica.ts'
import type { Access } from '../../../../lib/core/tree/access.ts'
import { CopyCheck } from '../../../../lib/host/consumers/copy-check.ts'
import { FleetConsumers } from '../../../../lib/host/consumers/fleet-consumers.ts'
import { refusalOf } from '../../../../lib/model/messages/consumers.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'

describe('the consumers of a peer', () => {
  const consumer = { kind: 'mirror', path: '/config', release: '0.5.0', findings: [] } as const

  it('W16: are current also if many clients follow one large subtree, each with its own permissions', () => {
    const names = Array.from({ length: 2000 }, (_, index) => `n${index}`)
    const [open, closed] = [{}, {}]
    const tree = {
      has: () => true,
      get: (path: string) => ({ acl: path === '/config/n7' ? closed : open, mzxid: ZERO }),
      childrenOf: (path: string) => (path === '/config' ? names : []),
    }
    const access = { permits: (acl: unknown, identities: unknown[]) => acl === open || identities.length > 0 }
    const replica = { tree, zxid: ZERO }
    const check = new CopyCheck(replica as unknown as Replica, access as unknown as Access, { path: '/config' })
    const report = (znodes: number) => ({ number: 1, total: 1, id: 1, consumer, copy: { zxid: '0x0', znodes } })
    for (let client = 0; client < 100; client++) {
      const state = check.stateOf(report(2001), [{ scheme: 'ip', id: `10.0.0.${client}` }])
      expect(state, `client ${client}`).to.deep.include({ isCurrent: true, findings: [] })
    }
    const findings = [{ kind: 'unreadable', name: '/config/n7', at: '/config/n7' }]
    expect(check.stateOf(report(2000), [])).to.deep.include({ isCurrent: true, findings })
  })

  it('name the former member that a silent session came from', async () => {
    const all = () => ['01aa', '02aa'].map(session => ({ session, password: new Uint8Array(16) }))
    const sessions = { all, has: () => true, get: () => undefined }
    const replica = { sessions, tree: { get: () => ({ acl: [] }) } }
    const fleet = new FleetConsumers({
      core: { replica, status: { appliedList: { members: [{ id: 2 }] } } },
      access: { permits: () => true },
      rounds: { ask: () => new Map([[2, { instances: [], uninvolved: [], watchers: 0 }]]) },
    } as never)
    const list = await fleet.list({ path: '/' }, { identities: [], address: undefined }, new AbortController().signal)
    expect(list!.instances.map(({ name }) => name)).to.deep.equal([
      'former member 1 or its client (session 0x01aa)',
      'a client (session 0x02aa)',
    ])
  })

  it('give health one short line, whatever they refuse', () => {
    const findings = [{ kind: 'refused', name: 'a\nb'.repeat(2000) } as const]
    expect(refusalOf({ ...consumer, kind: 'settings', findings })).to.match(/^a client refuses .{1,201} of \/config$/)
  })
})
