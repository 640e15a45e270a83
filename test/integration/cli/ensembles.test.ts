/** `vivarium dev` and `status`, and commands whose servers fail. */
import { expect } from 'chai'
import { Peer } from '../../../lib/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { startDev, Workplace } from './servers.ts'

describe('vivarium dev and status', function () {
  this.timeout(60_000)
  const place = new Workplace()
  const { run, reported } = place
  const dev = async (...words: string[]) => {
    const started = await startDev(...words)
    place.atEnd(started.stop)
    return started
  }

  it('keeps its data across a restart, and a watch survives it', async () => {
    const words = ['1', '--data-dir', place.folder, '--port', `${(await freePorts(1))[0]}`]
    const { connectString: server, stop } = await dev(...words)
    await run(`create /kept 1 -s ${server}`)
    const watch = place.start(`watch /kept -n 1 -s ${server}`)
    await watch.line(/^watching/)
    expect(await stop()).to.include({ code: 0 })
    await watch.line(/connection is lost/)
    expect((await reported(`dev 3 --port 0 --data-dir ${place.folder}`)).join()).to.match(/^64,.*vivarium dev 1/)
    await dev(...words)
    await run(`set /kept 2 -s ${server}`)
    expect(await watch.ended).to.include({ code: 0, stdout: 'present /kept = 1\nchanged /kept = 2\n' })
  })

  it('says what to do about a port in use', async () => {
    expect((await reported(`dev 1 --port ${place.server.split(':')[1]}`)).join()).to.match(/^6,PORT_IN_USE.*--port 0/)
  })

  it('shows members that are down or have no leader', async () => {
    const gone = await dev('1', '--port', `${(await freePorts(1))[0]}`)
    await gone.stop()
    const members = { 1: 'memory://1', 2: 'memory://2', 3: 'memory://3' }
    const transport = memory({ network: memoryNetwork(), name: '1' })
    const alone = await Peer.open({ id: 1, dataDir: ':memory:', members, transport, clientPort: 0 })
    place.atEnd(() => alone.close())
    const failing = `${gone.connectString},127.0.0.1:${alone.clientPort!.port}`
    const { code, lines } = await run(`status -s ${failing},${place.server}`)
    const roles = lines.map(line => line.split(/ +/)[1])
    expect([code, ...roles]).to.deep.equal([1, 'ROLE', 'unreachable', 'looking', 'standalone'])
    expect((await run(`status -s ${failing}`)).code).to.equal(69)
    expect((await run(`exists / --timeout 200 -s ${failing}`)).code).to.equal(69)
  })
})
