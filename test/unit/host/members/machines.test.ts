import { expect } from 'chai'
import { machinesOf } from '../../../../lib/host/members/machines.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'

/** For each member, the index of the first one on its machine. @param members an address, and perhaps a node */
function groups(...members: string[]): number[] {
  const locations = members.map((each, at) => {
    const [address, node] = each.split(' ')
    return { id: (at + 1) as PeerId, address: address || undefined, node }
  })
  const machines = [...machinesOf(locations).values()]
  return machines.map(each => machines.indexOf(each))
}

describe('the machines of members', () => {
  it('C32: are the hosts of their addresses, in any spelling', () => {
    expect(groups('tcp://10.0.0.1:1', 'tcp://10.0.0.1:2', 'tcp://10.0.0.2:1')).to.deep.equal([0, 0, 2])
    expect(groups('tcp://127.0.0.2:1', 'tcp://127.0.0.3:1', 'tcp://127.0.0.3:2')).to.deep.equal([0, 1, 1])
    expect(groups('tcp://Shop-1:1', 'tcp://shop-1:2', 'http://shop-1:3', 'tcp://shop-2:1')).to.deep.equal([0, 0, 0, 3])
    expect(groups('tcp://[fd00::a]:1', 'tcp://[FD00:0::000A]:2', 'tcp://[fd00::b]:1')).to.deep.equal([0, 0, 2])
    expect(groups('tcp://10.0.0.1:1', 'tcp://[::ffff:10.0.0.1]:2')).to.deep.equal([0, 0])
    expect(groups('tcp://[fe80::1%eth0]:1', 'tcp://[fe80::1%eth0]:2')).to.deep.equal([0, 0])
  })

  it('are one for all members that use IPC', () => {
    expect(groups('ipc:///run/a.sock', 'ipc:///tmp/b.sock', 'ipc:////./pipe/c')).to.deep.equal([0, 0, 0])
  })

  it('are their nodes, whatever their hosts', () => {
    expect(groups('tcp://proxy:1 a', 'tcp://proxy:2 b', 'tcp://other:1 b')).to.deep.equal([0, 1, 1])
  })

  it('C32: are the same for a member with a node, and one without at its host', () => {
    expect(groups('tcp://x:1', 'tcp://x:2 a', 'tcp://y:1 a', 'tcp://y:2', 'tcp://a:1')).to.deep.equal([0, 0, 0, 0, 4])
  })

  it('differ where an address names no machine', () => {
    expect(groups('', '', 'memory://1', 'memory://2')).to.deep.equal([0, 1, 2, 3])
    expect(groups('tcp://0.0.0.0:1', 'tcp://0.0.0.0:2', 'tcp://[::]:1', 'tcp://[::]:2')).to.deep.equal([0, 1, 2, 3])
    expect(groups('nats://broker:4222/a', 'nats://broker:4222/b')).to.deep.equal([0, 1])
  })
})
