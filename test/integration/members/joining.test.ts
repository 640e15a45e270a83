/** `join` and `bootstrap` with real directories, sockets and threads (J2, J3). */
import { mkdirSync, readdirSync, renameSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'chai'
import { filter, firstValueFrom } from 'rxjs'
import { type Logger, Peer, type PeerOptions } from '../../../lib/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { makeAuthority } from '../../support/certificates.ts'
import { recover } from '../../support/command-line.ts'
import { loggerWith } from '../../support/peers/loggers.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const members = { 1: 'memory://1', 2: 'memory://2', 3: 'memory://3' }
const join = Object.values(members)
const secret = 'a secret of the test only'
const failureOf = (opening: Promise<unknown>) => opening.then(() => 'it has opened', String)

/** Options that abort the wait when the peer has logged this reason. */
function abortAt(reason: string): { signal: AbortSignal; logger: Logger } {
  const waiting = new AbortController()
  const info: Logger['info'] = (_, { why } = {}) => String(why).includes(reason) && waiting.abort()
  return { signal: waiting.signal, logger: loggerWith({ info }) }
}

describe('joining', function () {
  this.timeout(90_000)
  const network = memoryNetwork()
  const peers: Peer[] = []
  let folder: string
  let ending: AbortController
  const dirOf = (name: number) => path.join(folder, String(name))
  const closeAll = () => Promise.all(peers.splice(0).map(peer => peer.close()))

  async function open(name: number, options: PeerOptions): Promise<Peer> {
    const own = { dataDir: dirOf(name), transport: memory({ network, name: String(name) }), signal: ending.signal }
    const peer = await Peer.open({ ...own, closeTimeoutMs: 300, ...options })
    peers.push(peer)
    await peer.serving()
    return peer
  }

  async function write(peer: Peer): Promise<void> {
    const zk = await peer.client()
    await zk.create('/kept', new Uint8Array())
    await zk.close()
  }

  async function fixed(options: PeerOptions = {}): Promise<Peer[]> {
    const three = await Promise.all([1, 2, 3].map(id => open(id, { id, members, ...options })))
    await write(three[0]!)
    return three
  }

  const stateOf = (peer: Peer) => `${peer.id} ${peer.view.get('/kept') ? 'with' : 'without'} data`

  beforeEach(() => {
    folder = testFolder()
    ending = new AbortController()
  })
  afterEach(async () => {
    ending.abort()
    await closeAll()
  })

  it('works over TCP from a thread, with a function, and lists the client address', async () => {
    const transport = tcp({ port: 0, secret })
    const first = await open(1, { transport, bootstrap: 'single' })
    await write(first)
    const options = { thread: true, clientPort: 0, join: async () => [transport.address] }
    const second = await open(2, { ...options, transport: tcp({ port: 0, secret }) })
    expect(stateOf(second)).to.equal('2 with data')
    const address = `127.0.0.1:${second.clientPort!.port}`
    await firstValueFrom(first.memberList$.pipe(filter(({ members }) => members[2]?.clientAddress === address)))
  })

  it('aborts the wait of a thread, and tells what the function has thrown', async () => {
    const options = { thread: true, transport: tcp({ port: 0 }), join: () => Promise.reject(new Error('no registry')) }
    expect(await failureOf(open(1, { ...options, ...abortAt('no registry') }))).to.match(/ABORTED.*no registry/)
  })

  it('neither joins nor bootstraps with another secret', async () => {
    const transport = tcp({ port: 0, secret })
    const first = await open(1, { transport, bootstrap: 'single' })
    const other = { transport: tcp({ port: 0, secret: `${secret}!` }), join: transport.address }
    expect(await failureOf(open(2, { ...other, bootstrap: 'single', ...abortAt('secret') }))).to.include('no answer')
    expect(first.status.members).to.have.length(1)
  })

  it('needs a certificate for its own host', async () => {
    const authority = makeAuthority()
    const named = (name: string) => tcp({ port: 0, tls: { ca: authority.cert, ...authority.issue({ names: [name] }) } })
    const transport = named('ip:127.0.0.1')
    await open(1, { transport, bootstrap: 'single' })
    const wrong = { transport: named('other.test'), join: transport.address, ...abortAt('certificate') }
    expect(await failureOf(open(2, wrong))).to.include('the certificate does not name the host')
    expect((await open(2, { transport: named('ip:127.0.0.1'), join: transport.address })).id).to.equal(2)
  })

  it('locks its directory while it waits', async () => {
    const hasWaited = abortAt('no answer')
    const waiting = failureOf(open(1, { join, logger: hasWaited.logger }))
    await new Promise(resolve => hasWaited.signal.addEventListener('abort', resolve))
    expect(await failureOf(open(2, { join, dataDir: dirOf(1) }))).to.include('DATA_DIR_LOCKED')
    ending.abort()
    expect(await waiting).to.include('ABORTED')
  })

  it('keeps its id with a damaged metadata file, and refuses another name of the ensemble', async () => {
    await write(await open(1, { bootstrap: 'single' }))
    await (await open(2, { join })).close()
    writeFileSync(path.join(dirOf(2), 'join.note'), 'damaged')
    expect(await failureOf(open(2, { join, ensemble: 'other' }))).to.include('ENSEMBLE_MISMATCH')
    expect(stateOf(await open(2, { join }))).to.equal('2 with data')
  })

  it('continues to set data aside after a crash', async () => {
    await write(await open(1, { bootstrap: 'single' }))
    await (await open(2, { join })).close()
    mkdirSync(path.join(dirOf(2), 'rejoining'))
    writeFileSync(path.join(dirOf(2), 'first-start'), '')
    renameSync(path.join(dirOf(2), 'identity'), path.join(dirOf(2), 'rejoining', 'identity'))
    expect(stateOf(await open(2, { join }))).to.equal('3 with data')
    expect(readdirSync(path.join(dirOf(2), 'before-rejoin'))).to.include.members(['identity', 'log', 'tree'])
  })

  it('drops a fixed list at all members at once', async () => {
    await fixed()
    const refused = open(4, { join, bootstrap: 'single', ...abortAt('no answer') })
    expect(await failureOf(refused)).to.include('reconfigEnabled')
    await closeAll()
    const all = await Promise.all([1, 2, 3, 4].map(name => open(name, { join, bootstrap: { expect: 3 } })))
    expect(all.map(stateOf)).to.deep.equal([1, 2, 3, 4].map(id => `${id} with data`))
  })

  it('drops a fixed list one member after the other', async () => {
    await fixed()
    await closeAll()
    const three = await Promise.all([1, 2, 3].map(id => open(id, { id, members, reconfigEnabled: true })))
    for (const peer of three) {
      await peer.close()
      expect(stateOf(await open(peer.id, { join }))).to.equal(`${peer.id} with data`)
    }
  })

  it('gives a new id to a directory that was removed from a fixed list', async () => {
    await fixed()
    await closeAll()
    const [first] = await Promise.all([1, 2].map(id => open(id, { id, members, reconfigEnabled: true })))
    await first!.reconfigure({ leave: [3] })
    expect(stateOf(await open(3, { join: 'memory://1' }))).to.equal('4 with data')
  })

  it('lets a lone peer grow, but not into another ensemble', async () => {
    await write(await open(1, { id: 1 }))
    await write(await open(3, { id: 1 }))
    await closeAll()
    await open(1, { join })
    expect(stateOf(await open(2, { join }))).to.equal('2 with data')
    expect(await failureOf(open(3, { join }))).to.include('ENSEMBLE_MISMATCH')
  })

  it('bootstraps with a recovered directory and two empty ones', async () => {
    await write(await open(4, { bootstrap: 'single' }))
    const survivor = await open(2, { join: 'memory://4' })
    await closeAll()
    const acceptLossAfter = `0x${survivor.status.logged.toString(16)}`
    await recover(dirOf(2), acceptLossAfter, 'again')
    expect(await failureOf(open(2, { join, ensemble: 'again' }))).to.include('bootstrap is missing')
    const options = { join, ensemble: 'again', bootstrap: { expect: 3 } }
    const three = await Promise.all([1, 2, 3].map(name => open(name, options)))
    expect(three[1]!.id).to.equal(2)
    expect(three.map(stateOf).sort()).to.deep.equal([1, 2, 3].map(id => `${id} with data`))
  })
})
