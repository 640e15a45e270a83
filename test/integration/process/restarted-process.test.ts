/** S14 with real processes and directories. Sessions last an hour here, so only a restart can end one. */
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { connect, Peer, type PeerOptions } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { builtFile, root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const urlOf = (...path: string[]) => pathToFileURL(builtFile(...path)).href
const HOUR = { sessionTimeoutMs: 3_600_000 }

describe('S14: a peer that holds a data directory again', function () {
  this.timeout(120_000)
  let parent: string
  let lone: PeerOptions
  const programs: RunningProgram[] = []
  const peers: Peer[] = []

  beforeEach(() => {
    parent = testFolder()
    lone = { id: 1, dataDir: join(parent, 'data'), sessionTimeoutMaxMs: HOUR.sessionTimeoutMs }
  })
  afterEach(async () => {
    await Promise.all(programs.splice(0).map(program => program.kill()))
    await Promise.all(peers.splice(0).map(peer => peer.close()))
  })

  /** Starts a process whose embedded client creates the ephemeral `/held`, and then runs `afterwards`. */
  async function holder(options: PeerOptions, { port = 0, afterwards = '' } = {}): Promise<RunningProgram> {
    const text = `
      import { Peer } from '${urlOf('lib', 'index.js')}'
      import { tcp } from '${urlOf('transports', 'tcp', 'index.js')}'
      let worker
      process.on('worker', started => { worker = started })
      const transport = ${port} ? tcp({ port: ${port} }) : undefined
      const peer = await Peer.open({ ...${JSON.stringify(options)}, transport })
      const zk = await peer.client(${JSON.stringify(HOUR)})
      console.log('finds', (await zk.getChildren('/')).sort().join())
      await zk.create('/held', undefined, { ephemeral: true })
      console.log('holds')
      ${afterwards}`
    const program = new RunningProgram(process.execPath, ['--input-type=module', '--eval', text], { cwd: root })
    programs.push(program)
    await program.line(/^holds$/)
    return program
  }

  async function open(options: PeerOptions): Promise<Peer> {
    const peer = await Peer.open(options)
    peers.push(peer)
    return peer
  }

  /** The ephemerals that the first client of this peer finds. */
  async function ephemeralsAt(peer: Peer): Promise<string[]> {
    await using zk = await peer.client(HOUR)
    return (await zk.getChildren('/')).filter(name => name !== 'zookeeper').sort()
  }

  for (const thread of [false, true])
    it(`ends the embedded sessions of a killed process, and no remote one; thread: ${thread}`, async () => {
      const [port] = await freePorts(1)
      const options = { ...lone, thread, clientPort: { host: '127.0.0.1', port: port! } }
      const former = await holder(options)
      await using remote = await connect(`127.0.0.1:${port}`, HOUR)
      await remote.create('/remote', undefined, { ephemeral: true })
      await former.kill()
      expect((await holder(options)).lines).to.deep.equal(['finds remote,zookeeper', 'holds'])
    })

  it('does so as a member that has joined, and leaves the sessions of other members alone', async () => {
    const [first, port] = (await freePorts(2)) as [number, number]
    const joining = { join: `tcp://127.0.0.1:${first}`, sessionTimeoutMaxMs: HOUR.sessionTimeoutMs }
    const founding: PeerOptions = {
      dataDir: join(parent, 'founder'),
      bootstrap: 'single',
      transport: tcp({ port: first }),
    }
    const initialVoter = await open({ ...joining, ...founding })
    await (await initialVoter.client(HOUR)).create('/other', undefined, { ephemeral: true })
    const options = { ...joining, dataDir: lone.dataDir! }
    await (await holder(options, { port })).kill()
    expect(await ephemeralsAt(initialVoter)).to.deep.equal(['held', 'other'])
    expect(await ephemeralsAt(await open({ ...options, transport: tcp({ port }) }))).to.deep.equal(['other'])
  })

  it('ends no session from a copy, even if the operator has forced it to start', async () => {
    const original = await open(lone)
    await (await original.client(HOUR)).create('/held', undefined, { ephemeral: true })
    const dataDir = join(parent, 'copy')
    await cp(lone.dataDir!, dataDir, { recursive: true, filter: file => !/(owner|held|LOCK)$/.test(file) })
    expect(await ephemeralsAt(await open({ ...lone, dataDir }))).to.deep.equal(['held'])
  })

  it('leaves the sessions of an application that is blocked while the thread of its peer dies', async () => {
    const afterwards = 'worker.terminate(); Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)'
    const blocked = await holder({ ...lone, thread: true }, { afterwards })
    const openWhenFree = (): Promise<Peer> =>
      open(lone).catch(error =>
        error.code === 'DATA_DIR_LOCKED' ? sleep(20).then(openWhenFree) : Promise.reject(error),
      )
    const beside = await openWhenFree()
    expect(await ephemeralsAt(beside)).to.deep.equal(['held'])
    await beside.close()
    await blocked.kill()
    expect(await ephemeralsAt(await open(lone)), 'when the application has ended').to.deep.equal([])
  })
})
