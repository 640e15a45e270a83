/** Changes of members as they reach client ports: `connect`, the command line, four-letter words. Peers use TCP. */
import { expect } from 'chai'
import { filter, firstValueFrom } from 'rxjs'
import { type ConnectOptions, connect, digestOf, Peer, type PeerOptions } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { vivarium } from '../../support/command-line.ts'
import { freePorts } from '../../support/free-ports.ts'
import { refused } from '../../support/refusal.ts'
import { Tunnel } from '../../support/zookeeper/tunnel.ts'
import { word } from '../../support/zookeeper/wire-client.ts'

describe('a change of members, over the network', function () {
  this.timeout(60_000)
  const opened: { close(): Promise<void> }[] = []
  let ports: number[]
  let one: Peer
  let two: Peer
  const server = (id: number) => `127.0.0.1:${ports[id + 2]}`
  const entry = (id: number) => ({ address: `tcp://127.0.0.1:${ports[id]}`, clientAddress: server(id) })
  const run = (line: string) => vivarium(line.split(' '), { env: { VIVARIUM_SERVER: server(1) } })
  const change = (flags: string) => run(`reconfig --auth digest:super:secret ${flags}`.trim())

  async function open(id: number, more: Partial<PeerOptions> = {}): Promise<Peer> {
    const peer = await Peer.open({
      id,
      dataDir: ':memory:',
      transport: tcp({ port: ports[id]! }),
      members: { 1: entry(1), [id]: entry(id) },
      clientPort: { port: ports[id + 2]!, fourLetterWords: ['*'] },
      reconfigEnabled: true,
      superDigest: digestOf('super:secret'),
      ...more,
    })
    opened.push(peer)
    await peer.serving()
    return peer
  }

  beforeEach(async () => {
    ports = await freePorts(6)
    one = await open(1)
    two = await open(2)
  })
  afterEach(async () => {
    await Promise.all(opened.splice(0).map(each => each.close()))
  })

  it('takes a session to a server that the connect string does not name', async () => {
    await using zk = await connect(server(1), { sessionTimeoutMs: 40_000 })
    await zk.create('/mine', undefined, { ephemeral: true })
    await one.reconfigure({ members: { 2: entry(2) } })
    await firstValueFrom(zk.memberList$().pipe(filter(({ members }) => 2 in members)))
    await one.close()
    const { stat } = await firstValueFrom(zk.exists$('/mine'))
    expect(stat?.ephemeralOwner).to.equal(zk.session.id)
    expect(await word(two.clientPort!.port, 'conf')).to.match(/membership: \nserver\.2=.*\nversion=/)
  })

  it('C26: teaches a client behind a tunnel no address, unless it asks for that', async () => {
    await one.reconfigure({ join: { 2: entry(2) } })
    const learns = async (servers: string, options: ConnectOptions): Promise<boolean> => {
      const tunnel = new Tunnel(one.clientPort!.port)
      await using zk = await tunnel.connect(servers, options)
      await firstValueFrom(zk.memberList$())
      tunnel.cut()
      await firstValueFrom(zk.exists$('/'))
      return tunnel.dialledPorts[1] !== tunnel.dialledPorts[0]
    }
    expect(await learns(server(1), {})).to.equal(true)
    expect(await learns(server(1), { learnServers: false })).to.equal(false)
    expect(await learns(server(3), {})).to.equal(false)
    expect(await learns(server(3), { learnServers: true })).to.equal(true)
  })

  it('opens the client port that the list names', async () => {
    await one.reconfigure({ join: { 1: { ...entry(1), clientAddress: server(3) } } })
    await using zk = await connect(server(3))
    expect((await zk.memberList()).members[1]).to.include({ clientAddress: server(3) })
  })

  it('is made by a peer in a thread', async () => {
    await two.close()
    const threaded = await open(2, { thread: true })
    await refused(threaded.reconfigure({ join: { 2: 'memory://2' } }), 'BAD_ARGUMENTS')
    const list = await threaded.reconfigure({ join: { 2: entry(2) } })
    expect(threaded.status).to.deep.include({ role: 'following', memberList: list })
  })

  it('is made and shown by the command line', async () => {
    const { version } = JSON.parse((await run('members --json')).stdout)
    const { lines } = await change(
      `--join 2=${entry(2).address},zone=b,weight=2,clientAddress=${server(2)} --version ${version}`,
    )
    expect(lines[2]).to.equal(`2   participant  ${entry(2).address}  clientAddress=${server(2)},weight=2,zone=b`)
    expect((await run('members')).lines).to.deep.equal(lines)
    const rows = (await run('status --json')).lines.map(line => JSON.parse(line))
    expect(rows.map(row => `${row.server} ${row.role}`)).to.deep.equal([`${server(1)} leader`, `${server(2)} follower`])

    expect(await run('reconfig --leave 2')).to.include({ code: 77 })
    expect(await change(`--leave 2 --version ${version}`)).to.include({ code: 4 })
    for (const wrong of ['', '--leave x', '--leave 1,2', '--join 3', '--join 3=memory://3', '--leave 2 --unchanged'])
      expect(await change(wrong), wrong).to.include({ code: 64 })
    expect((await change('--unchanged')).lines.slice(0, -1)).to.deep.equal(lines.slice(0, -1))
    expect((await change(`--member 1=${entry(1).address}`)).lines).to.have.length(3)
  })
})
