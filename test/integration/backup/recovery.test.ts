/** A lost majority and a late restore with `join`: real directories, sockets, threads and commands. */
import { mkdirSync, readdirSync, renameSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { expect } from 'chai'
import { type Logger, Peer, type PeerOptions } from '../../../lib/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { vivarium } from '../../support/command-line.ts'
import { freePorts } from '../../support/free-ports.ts'
import { backupOf } from '../../support/peers/backups.ts'
import { loggerWith } from '../../support/peers/loggers.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const secret = 'a secret of the test only'
const failureOf = (opening: Promise<unknown>) => opening.then(() => 'it has opened', String)

describe('recovery with join', function () {
  this.timeout(120_000)
  const network = memoryNetwork()
  const peers: Peer[] = []
  let folder: string
  let ending: AbortController
  const at = (...names: readonly (string | number)[]) => path.join(folder, ...names.map(String))

  async function open(name: number, options: PeerOptions = {}): Promise<Peer> {
    ending.signal.throwIfAborted()
    const transport = memory({ network, name: String(name) })
    const fleet = { ensemble: 'shop', join: ['memory://1', 'memory://2', 'memory://3'], bootstrap: { expect: 3 } }
    const peer = await Peer.open({ ...fleet, dataDir: at(name), transport, signal: ending.signal, ...options })
    peers.push(peer)
    return peer
  }

  async function write(peer: Peer, znode: string): Promise<void> {
    await using zk = await peer.client({ timeout: 60_000 })
    await zk.create(znode, new Uint8Array())
  }

  async function gets(peer: Peer, znode: string): Promise<void> {
    await peer.serving()
    if (peer.view.get(znode) === undefined) await setTimeout(20, undefined, ending).then(() => gets(peer, znode))
  }

  /** Restores a backup with the znode `/saved` into the directory of this peer. */
  async function restore(name: number): Promise<void> {
    await using source = await Peer.open({ id: 1, dataDir: ':memory:' })
    await write(source, '/saved')
    writeFileSync(at('backup'), await backupOf(source))
    const { code, stderr } = await vivarium(['restore', at('backup'), '--data-dir', at(name), '--ensemble', 'shop'])
    expect(code, stderr).to.equal(0)
  }

  beforeEach(() => {
    folder = testFolder()
    ending = new AbortController()
  })
  afterEach(async () => {
    ending.abort()
    await Promise.all(peers.splice(0).map(peer => peer.close()))
  })

  it('recovers a survivor in a thread by the command, and keeps the data of old members aside', async () => {
    const ports = await freePorts(3)
    const join = ports.map(port => `tcp://127.0.0.1:${port}`)
    const start = (name: number) =>
      open(name, { join, thread: name === 0, transport: tcp({ port: ports[name]!, secret }), closeTimeoutMs: 1000 })
    writeFileSync(at('secret'), `${secret}\n`)
    const recover = (...more: string[]) =>
      more.length === 0
        ? vivarium(['recover', '--peer', join[0]!], {
            env: { VIVARIUM_ENSEMBLE: 'shop', VIVARIUM_SECRET: `${secret}\n` },
          })
        : vivarium(['recover', '--peer', join[0]!, '--ensemble', 'shop', '--secret-file', at('secret'), ...more])
    /** A member that is electing or paused refuses the command for a moment. */
    const succeeds = async (...more: string[]): Promise<string> => {
      const { code, stdout } = await recover(...more)
      return code === 0 ? stdout : setTimeout(100, undefined, ending).then(() => succeeds(...more))
    }
    const [survivor, ...others] = await Promise.all([0, 1, 2].map(start))
    await write(survivor!, '/old')
    await gets(others[0]!, '/old')
    const early = await recover('--consent', '0x100000003-1a2b3c4d5e6f')
    expect(early.code).not.to.equal(0)
    expect(early.stdout).to.match(/^not recovered/)
    await Promise.all(others.map(peer => peer.close()))

    const offer = await succeeds()
    expect(offer).to.include(`The best copy is member ${survivor!.id} at ${join[0]}`)
    expect(survivor!.status.serving).to.equal(false)
    expect(await succeeds('--consent', /--consent (\S+)/.exec(offer)![1]!)).to.match(/^recovered/)
    await write(survivor!, '/new')

    // As after a crash while the data were being moved.
    mkdirSync(at(2, 'superseded'))
    writeFileSync(at(2, 'first-start'), '')
    renameSync(at(2, 'identity'), at(2, 'superseded', 'identity'))
    for (const name of [1, 2]) {
      // After a pause of the process, a member may open before it has heard of the recovery. It then fails.
      const rejoin = async (): Promise<void> => {
        const peer = await start(name)
        await gets(peer, '/new').catch(() => peer.close().then(rejoin))
      }
      await rejoin()
      expect(readdirSync(at(name, 'before-recovery-member'))).to.include.members(['identity', 'log', 'tree'])
    }
    expect((await vivarium(['inspect', at(1, 'before-recovery-member'), '--log'])).stdout).to.include('/old')
  })

  it('refuses bad input', async () => {
    const [port] = await freePorts(1)
    const recover = (...words: string[]) => vivarium(['recover', '--peer', ...words]).then(({ code }) => code)
    const peer = `tcp://127.0.0.1:${port}`
    const codes = [recover('nowhere'), recover(peer, '--consent', 'yes'), recover(peer, '--secret-file', at('none'))]
    expect(await Promise.all([...codes, recover(peer)])).to.deep.equal([64, 64, 64, 69])
    expect(await failureOf(open(1, { recover: 'true' }))).to.include('recover must be the token')
    const fixed = { id: 1, dataDir: ':memory:', recover: '0x1-1a2b3c4d5e6f' }
    expect(await failureOf(Peer.open(fixed))).to.include('vivarium recover DIRECTORY')
    await (await Peer.open({ ...fixed, recover: '' })).close()
  })

  it('lets a restored directory replace an ensemble without writes, whose members keep running', async () => {
    const empty = await Promise.all([1, 2, 3].map(name => open(name)))
    await (await empty[0]!.client({ timeout: 60_000 })).close()
    await restore(4)
    const restored = await open(4)
    await Promise.all([restored, ...empty].map(peer => gets(peer, '/saved')))
    await write(empty[0]!, '/new')
    await Promise.all(peers.splice(0).map(peer => peer.close()))
    await Promise.all([1, 4].map(async name => gets(await open(name), '/new')))
  })

  it('does not replace an ensemble that has taken a write, even a deleted one', async () => {
    const first = await open(1, { join: 'memory://1', bootstrap: 'single' })
    await using zk = await first.client({ timeout: 60_000 })
    await zk.create('/gone', new Uint8Array())
    await zk.delete('/gone')
    await restore(2)
    expect(await failureOf(open(2, { join: 'memory://1' }))).to.match(/ENSEMBLE_MISMATCH.*VIVARIUM_RECOVER=backup/)
    expect(first.view.get('/saved')).to.equal(undefined)
  })

  it("lets empty peers wait for the restored directory with recover: 'backup'", async () => {
    const waits = new AbortController()
    const info: Logger['info'] = (_, { why } = {}) => String(why).includes('no peer has a restored') && waits.abort()
    const options = { recover: 'backup', logger: loggerWith({ info, warn: info }) }
    const waiting = [1, 2, 3].map(name => open(name, options))
    await new Promise(resolve => waits.signal.addEventListener('abort', resolve))
    await restore(4)
    await Promise.all([...waiting, open(4, options)].map(async peer => gets(await peer, '/saved')))
  })
})
