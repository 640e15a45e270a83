import { expect } from 'chai'
import { RoleHistory } from '../../../../lib/host/monitors/role-history.ts'
import { Peer } from '../../../../lib/index.ts'
import { type LogFields, silentLogger } from '../../../../lib/platform/logger.ts'
import { memory, memoryNetwork } from '../../../../transports/memory/index.ts'

type Status = Parameters<RoleHistory['statusChanged']>[0]

describe('the log', () => {
  const collected = () => {
    const lines: string[] = []
    const info = (message: string, { epoch, role }: LogFields = {}) => lines.push(`${message} ${epoch} ${role}`)
    return { lines, logger: { ...silentLogger, info } }
  }

  it('has no line for a gained or lost vote, which the history of roles has', () => {
    const lines: string[] = []
    const history = new RoleHistory({ wall: () => 0 }, { ...silentLogger, info: line => lines.push(line) })
    const status = { peer: 1, leader: 2, epoch: 1, serving: true, confirming: false } as Status
    for (const role of ['observing', 'following', 'following', 'observing'] as const)
      history.statusChanged({ ...status, role })
    expect(history.changes.map(({ role }) => role)).to.deep.equal(['observing', 'following', 'observing'])
    expect(lines).to.have.length(1)
  })

  it('says which peer leads and that this one serves, once for each change', () => {
    const { lines, logger } = collected()
    const log = new RoleHistory({ wall: () => 0 }, logger)
    const status = (more: object) => log.statusChanged({ peer: 1, serving: true, ...more } as Status)
    status({ serving: false, leader: 2, epoch: 3, role: 'following' })
    for (let n = 0; n < 3; n++) status({ leader: 2, epoch: 3, role: 'following' })
    status({ leader: 1, epoch: 4, role: 'leading' })
    status({ serving: false, epoch: 4, role: 'looking' })
    status({ leader: 1, epoch: 4, role: 'leading' })
    expect(lines).to.deep.equal([
      'serving: peer 2 leads 3 following',
      'serving: this peer leads 4 leading',
      'serving: this peer leads 4 leading',
    ])
  })

  it('of each member names the leader that they have', async () => {
    const network = memoryNetwork()
    const members = { 1: 'memory://1', 2: 'memory://2', 3: 'memory://3' }
    const logs = [1, 2, 3].map(collected)
    const peers = await Promise.all(
      [1, 2, 3].map(id => {
        const transport = memory({ network, name: String(id) })
        return Peer.open({ id, dataDir: ':memory:', members, transport, logger: logs[id - 1]!.logger })
      }),
    )
    try {
      await Promise.all(peers.map(peer => peer.serving({ timeout: 8000 })))
      const { leader, epoch } = peers[0]!.status
      for (const [at, { lines }] of logs.entries()) {
        const reported = lines.filter(line => line.startsWith('serving: '))
        const who = leader === at + 1 ? `this peer leads ${epoch} leading` : `peer ${leader} leads ${epoch} following`
        expect(reported).to.deep.equal([`serving: ${who}`])
      }
    } finally {
      await Promise.all(peers.map(peer => peer.close()))
    }
  })
})
