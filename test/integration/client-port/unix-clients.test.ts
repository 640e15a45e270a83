/** The client port as a Unix socket: its clients, and its file. */
import { spawnSync } from 'node:child_process'
import { lstatSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { connect as dial } from 'node:net'
import { join } from 'node:path'
import { expect } from 'chai'
import { WireClient } from '../../support/zookeeper/wire-client.ts'
import { createOwn, identitiesOf, messageOf, NO_AUTH, PortFixture, readOwn } from './port-fixture.ts'

describe('the client port at a Unix socket', () => {
  const fixture = new PortFixture()
  let path: string
  beforeEach(() => {
    path = join(fixture.folder, 'app.sock')
  })
  const admits = async () => (await WireClient.over(dial(path))).responseBytes !== undefined

  it('needs no TCP port, gives its clients no rights, and leaves no file', async () => {
    const peer = await fixture.open({ path })
    await createOwn(peer, 'ip', '127.0.0.1')
    const client = await WireClient.over(dial(path))
    expect([peer.clientPort, await identitiesOf(client), await readOwn(client)]).to.deep.equal([undefined, [], NO_AUTH])
    await peer.close()
    expect(readdirSync(fixture.folder)).to.deep.equal([])
  })

  it('has the limits of the port, and none for an address', async () => {
    await fixture.open({ path, connectionsMax: 2, connectionsPerAddressMax: 1, connectionsPerSecondPerAddressMax: 1 })
    expect([await admits(), await admits(), await admits()]).to.deep.equal([true, true, false])
  })

  it('has mode 0600, or pathMode', async () => {
    await fixture.open({ path })
    await fixture.open({ path: `${path}2`, pathMode: 0o660 })
    expect([path, `${path}2`].map(each => lstatSync(each).mode & 0o777)).to.deep.equal([0o600, 0o660])
    expect(await messageOf(fixture.open({ path, pathMode: 660 }))).to.include('must be an octal mode')
  })

  it('replaces the socket of a killed process, for one of several peers that start at once', async () => {
    spawnSync(process.execPath, [
      '-e',
      'net.createServer().listen(process.argv[1], () => process.kill(process.pid, 9))',
      path,
    ])
    expect(lstatSync(path).isSocket()).to.equal(true)
    const outcomes = await Promise.all([1, 2, 3].map(() => messageOf(fixture.open({ path }))))
    expect(outcomes.filter(outcome => outcome.startsWith('PORT_IN_USE'))).to.have.length(2)
    expect(await admits()).to.equal(true)
  })

  it('replaces no other file, and follows no link', async () => {
    writeFileSync(path, 'data')
    symlinkSync(path, `${path}2`)
    for (const each of [path, `${path}2`])
      expect(await messageOf(fixture.open({ path: each }))).to.include('is not a socket')
    expect(readFileSync(`${path}2`, 'utf8')).to.equal('data')
  })

  it('leaves the socket of a successor when it closes', async () => {
    const peer = await fixture.open({ path })
    rmSync(path)
    await fixture.open({ path })
    await peer.close()
    expect(await admits()).to.equal(true)
  })

  it('takes the longest path, and says why it takes no other', async () => {
    expect(await messageOf(fixture.open({ path: join(path, 'a') }))).to.match(/^TRANSPORT_FAILED.*directory must exist/)
    path = path.padEnd(process.platform === 'linux' ? 100 : 96, 'x')
    expect(await messageOf(fixture.open({ path: `${path}x` }))).to.include(`at most ${path.length} bytes`)
    await fixture.open({ path })
    expect(await admits()).to.equal(true)
  })
})
