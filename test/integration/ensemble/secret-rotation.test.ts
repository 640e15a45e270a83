/** The commands of docs/operating/security.md change the secret of a running ensemble. Needs sh and openssl. */
import { execFileSync, spawnSync } from 'node:child_process'
import { copyFileSync, readFileSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { type LogFields, Peer } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { loggerWith } from '../../support/peers/loggers.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'

const WAIT_MS = 100_000

describe('the change of a secret in docs/operating/security.md', function () {
  this.timeout(120_000)
  const cwd = testFolder()
  const peers: Peer[] = []
  after(async () => {
    await Promise.all(peers.map(peer => peer.close()))
  })

  it('lets peers write and join at each step, also in a thread, and then refuses the old secret', async function () {
    if (spawnSync('openssl', ['version']).status !== 0) {
      console.log('      skipped: there is no openssl')
      return this.skip()
    }
    const blocks = readFileSync(join(root, 'docs/operating/security.md'), 'utf8').matchAll(
      /```sh\n([^`]*> secret[^`]*)```/g,
    )
    const [create, add, withdraw] = [...blocks].map(block => () => execFileSync('sh', ['-ec', block[1]!], { cwd }))
    const ports = await freePorts(3)
    /** The number of secrets that each peer has last logged. */
    const counts: unknown[] = []
    const copyTo = (index: number) => {
      copyFileSync(join(cwd, 'secret'), join(cwd, 'copy'))
      renameSync(join(cwd, 'copy'), join(cwd, `secret-${index}`))
      return join(cwd, `secret-${index}`)
    }
    const start = async (index: number, thread = false) => {
      const info = (message: string, { secrets }: LogFields = {}) => {
        if (message === 'read the secret file') counts[index] = secrets
      }
      const peer = await Peer.open({
        dataDir: ':memory:',
        transport: tcp({ port: ports[index]!, secretFile: copyTo(index), requireEncryption: true }),
        ...(index === 0 ? { bootstrap: 'single' } : { join: `tcp://127.0.0.1:${ports[0]}` }),
        logger: loggerWith({ info }),
        thread,
      })
      peers.push(peer)
      await peer.serving()
    }
    let writes = 0
    const distribute = async (indexes: readonly number[], count: number) => {
      for (const index of indexes) copyTo(index)
      await until('the file is read', () => indexes.every(index => counts[index] === count), WAIT_MS)
      for (const peer of peers) {
        await using zk = await peer.client({ sessionTimeoutMs: 40_000 })
        await zk.create(`/write-${writes++}`)
      }
    }

    create!()
    const old = readFileSync(join(cwd, 'secret'), 'utf8').trim()
    await start(0)
    await start(1, true)
    add!()
    await distribute([1], 2)
    await start(2)
    await distribute([0], 2)
    withdraw!()
    await distribute([0], 1)
    await distribute([1, 2], 1)

    await until('encrypted', () => peers[1]!.status.members[0]?.encrypted === true, WAIT_MS)
    const outsider = tcp({ port: 0, secret: old })
    for (const port of ports) {
      const outcome = await outsider.dial(`tcp://127.0.0.1:${port}`, new AbortController()).catch(String)
      expect(outcome).to.match(/another shared secret/)
    }
    await outsider.close()
  })
})
