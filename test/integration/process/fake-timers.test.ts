/** Peers and clients in a test that has replaced the timers with fakes that never run. Needs a build. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { root } from '../../support/built.ts'

/** @param keepsOriginals as @sinonjs/fake-timers does, which Jest and Vitest use */
const installFakes = (keepsOriginals: boolean): string => `
  const clock = {}
  const names = ['setTimeout', 'clearTimeout', 'setImmediate', 'clearImmediate', 'queueMicrotask']
  for (const [owner, name] of [[process, 'nextTick'], ...names.map(name => [globalThis, name])]) {
    const original = owner[name]
    if (${keepsOriginals}) clock['_' + name] = original
    // The streams of Node.js need their ticks. Jest leaves them theirs too.
    const isNode = () => new Error().stack.split('\\n')[3].includes('node:')
    owner[name] = Object.assign((...args) => (isNode() ? original(...args) : undefined), { clock })
  }
  globalThis.performance = { now: () => 0 }`
const IMPORT = "const { connect, Peer } = await import('vivarium')"
const USE = `
  const { openEnsemble } = await import('vivarium/testing')
  const ensemble = await openEnsemble(3)
  const peer = await Peer.open({ id: 1, dataDir: ':memory:', clientPort: { host: '127.0.0.1', port: 0 } })
  for (const zk of [await ensemble.client(), await peer.client(), await connect('127.0.0.1:' + peer.clientPort.port)]) {
    console.log(await zk.update('/', () => new Promise(() => {}), { timeout: 20 }).catch(error => error.code))
    await zk.close()
  }
  const threaded = await Peer.open({ id: 1, dataDir: ':memory:', thread: true })
  await Promise.all([ensemble.close(), peer.close(), threaded.close()])`

describe('fake timers', () => {
  for (const [when, steps] of [
    ['before', [installFakes(true), IMPORT]],
    ['after', [IMPORT, installFakes(false)]],
  ] as const) {
    it(`stop no ensemble, peer or client, if they are installed ${when} the import`, async () => {
      const args = ['--input-type=module', '-e', [...steps, USE].join('\n')]
      const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: root })
      expect(stdout).to.equal('CONNECTION_LOSS\n'.repeat(3))
    })
  }
})
