/** Autopilot's public interface: `leave()` and `vivarium status`, with real peers. */
import { join } from 'node:path'
import { expect } from 'chai'
import { filter, firstValueFrom } from 'rxjs'
import { Peer, type PeerOptions } from '../../../lib/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { Workplace } from '../cli/servers.ts'

const lonely = () => memory({ network: memoryNetwork(), name: '1' })

describe('peers with autopilot', function () {
  this.timeout(120_000)
  const place = new Workplace()
  const open = async (options: PeerOptions) => {
    const peer = await Peer.open({ dataDir: ':memory:', ...options })
    place.atEnd(() => peer.close())
    await peer.serving()
    return peer
  }
  const says = (peer: Peer, text: string) =>
    firstValueFrom(peer.status$.pipe(filter(({ autopilot }) => JSON.stringify(autopilot).includes(text))))

  it('release a member that runs in a thread, and explain that in vivarium status', async () => {
    const transport = tcp({ port: 0 })
    const first = await open({ transport, bootstrap: 'single', autopilot: true, clientPort: 0 })
    const second = await open({ transport: tcp({ port: 0 }), join: transport.address, autopilot: true, thread: true })
    await second.leave({ timeout: 60_000 })
    expect(second.status).to.nested.include({ state: 'closed', 'autopilot.voters': 3 })
    await says(first, 'asked to leave')
    const { stdout } = await place.run(`status -s 127.0.0.1:${first.clientPort!.port}`)
    expect(stdout).to.match(/^autopilot: \S+ removes member 2: member 2 asked to leave\nautopilot: waits: 3 voters/m)
  })

  it('hand over the vote of a member that runs in a thread and closes', async () => {
    // With such times, no pause of the machine makes the standby look absent.
    const options = { tickMs: 60_000, closeTimeoutMs: 120_000, autopilot: { leaveOnClose: false } }
    const transport = tcp({ port: 0 })
    const first = await open({ ...options, transport, bootstrap: 'single', thread: true })
    const second = await open({ ...options, transport: tcp({ port: 0 }), join: transport.address })
    await first.close()
    await (await second.client()).create('/after')
    expect(second.memberList.members[1]).to.include({ role: 'observer', standby: true, stay: 'temporary' })
  })

  it('change nothing in an ensemble with a fixed list until that list is logged', async () => {
    const options = { id: 1, dataDir: join(place.folder, 'fixed'), members: { 1: 'memory://1' } }
    const earlier = await open({ ...options, transport: lonely() })
    await earlier.client()
    await earlier.close()
    const peer = await open({ ...options, transport: lonely(), autopilot: true })
    await says(peer, 'not in the log')
    await peer.reconfigure({})
    await says(peer, 'too few standbys')
  })

  it('go on running when leave() is refused', async () => {
    const peer = await open({ id: 1 })
    const codeOf = (timeout: number) => peer.leave({ timeout }).catch(error => error.code)
    expect([await codeOf(-1), await codeOf(1)]).to.deep.equal(['BAD_ARGUMENTS', 'RECONFIG_DISABLED'])
    expect(peer.status.state).to.equal('running')
    await peer.close()
    expect(await codeOf(1)).to.equal('CLOSED')
  })
})
