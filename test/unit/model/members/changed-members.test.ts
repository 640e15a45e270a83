import { expect } from 'chai'
import { changedMembers, memberChangeErrors } from '../../../../lib/model/members/changed-members.ts'
import { clientAddressOf, memberLines, readConfigText } from '../../../../lib/model/members/server-lines.ts'
import { memberChange } from '../../../../lib/zookeeper/jute/extensions.ts'
import { JuteReader } from '../../../../lib/zookeeper/jute/reader.ts'
import { changeOf, recordOf } from '../../../../lib/zookeeper/jute/reconfig-text.ts'
import { JuteWriter } from '../../../../lib/zookeeper/jute/writer.ts'

const LINES = [
  'server.1=a:1:2:participant;a:3;0.0.0.0:4',
  'server.2=[::2]:1:0:participant;;[::]:4',
  'server.3=memory://c:observer',
]
const listed = readConfigText(LINES.join('\n')).members
const present = listed.map(member => ({ ...member, zone: 'z', incarnation: 'i' }))
const joining = (joiningServers: string, leavingServers = '') =>
  changeOf({ ...recordOf({}), joiningServers, leavingServers })

describe('a change of members', () => {
  it('accepts the text of /zookeeper/config', () => {
    const change = changeOf({ ...recordOf({}), newMembers: LINES.join() })
    expect(memberChangeErrors(present, change)).to.deep.equal([])
    expect(memberLines(changedMembers(present, change))).to.deep.equal(LINES)
  })

  it('accepts equal ports only from a member that already has them', () => {
    const newMembers = 'server.1=a:1:1:participant'
    const change = changeOf({ ...recordOf({}), newMembers })
    expect(memberChangeErrors(readConfigText(newMembers).members, change)).to.deep.equal([])
    expect(memberChangeErrors(present, change)).to.deep.equal(['member 1: its two ports must differ'])
  })

  it('keeps the fields that its source cannot express, unless the member leaves first', () => {
    const changes = [joining(LINES[0]!), { join: listed, source: 'options' } as const, { join: listed }]
    const kept = [...changes, joining(LINES[0]!, '1')].map(change => changedMembers(present, change)[0]!)
    expect(kept.map(({ zone = '-', incarnation = '-' }) => zone + incarnation)).to.deep.equal(['zi', '-i', '--', '--'])
  })

  it('gives no port of one member to another, except by a host', () => {
    for (const ports of ['1:8;9', '2:8;9', '7:3;9', '7:8;a:1']) {
      const change = joining(`server.4=a:${ports}`)
      expect(memberChangeErrors(present, change).join(), ports).to.include('is an address of member 1')
      expect(memberChangeErrors(present, { join: change.join! })).to.deep.equal([])
      expect(memberChangeErrors(changedMembers(present, change), change), 'a conflict from before').to.deep.equal([])
    }
    expect(memberChangeErrors(present, joining('server.4=a:7:8;4'))).to.deep.equal([])
  })

  it('keeps to the limits of voters, ids, ports and text', () => {
    const six = [4, 5, 6, 7, 8, 9].map(id => `server.${id}=h${id}:1:2;3`).join()
    expect(memberChangeErrors(present, joining(six)).join()).to.include('at most 7')
    for (const text of ['server.255=d:1:2;3', 'server.4=d:1:2;70000', 'server.4=d\ne:1:2;3', ' '.repeat(200_000)])
      expect(joining(text).malformed).to.equal('BAD_ARGUMENTS')
  })

  it('from a client port has only the fields of the options', () => {
    const writer = new JuteWriter()
    memberChange.write(writer, { join: listed.map(member => ({ ...member, incarnation: 'i', leaving: true })) })
    expect(memberChange.read(new JuteReader(writer.take()))).to.deep.equal({ join: listed, source: 'options' })
  })
})

describe('the text of /zookeeper/config', () => {
  it('names the ports with TLS apart from the others', () => {
    expect(listed.map(member => clientAddressOf(member, true))).to.deep.equal(['a:4', '[::2]:4', undefined])
    expect(listed.map(member => clientAddressOf(member, false))).to.deep.equal(['a:3', undefined, undefined])
  })

  it("is read with Apache ZooKeeper's large ids and several addresses", () => {
    expect(readConfigText('server.1000=a:1:2|b:1:2:observer\nserver.2=?\nversion=20000000a')).to.deep.equal({
      version: { epoch: 2, counter: 10 },
      members: [{ id: 1000, address: 'tcp://b:1', role: 'observer', electionPort: 2 }],
    })
  })
})
