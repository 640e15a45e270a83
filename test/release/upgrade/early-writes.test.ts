/**
 * Processes of `start()` with disks, a store and a history write without a pause, beside members of the former release.
 * Only a leader of this release lets its followers answer those writes early.
 */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { builtFile, root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { FORMER_RELEASE } from '../former/exceptions.ts'
import { buildPackage, hasCommit } from './releases.ts'

const SLOTS = [0, 1, 2]
const WRITES_EACH = 20

/** It imports the package in whose folder it runs. SIGHUP makes it exit without a stop. */
const MEMBER = `
import { randomUUID } from 'node:crypto'
import { setTimeout } from 'node:timers/promises'
import { start } from 'vivarium'

const zk = await start({ wait: true, timeout: 100_000, stopOnSignal: true })
process.on('SIGHUP', () => process.exit())
await Promise.all(['/writes', '/config'].map(path => zk.create(path, 0, { ifMissing: true })))
console.log('found', (await zk.getChildren('/writes', { fresh: true })).join())
const { version } = await zk.exists('/config')
const changes = await zk.history('/config', { limit: 10_000 })
console.log('history', version, changes.map(({ after }) => after.stat.version).filter(each => each <= version).join())
zk.peer.memberList$.subscribe(({ members }) => {
  console.log('voters', Object.values(members).filter(({ role }) => role !== 'observer').length)
})
const repeat = async (pauseMs, write) => {
  while (!zk.signal.aborted) {
    await write().catch(error => console.log(zk.signal.aborted ? 'stopped' : 'failed', error.code))
    await setTimeout(pauseMs)
  }
}
const create = async () => console.log('wrote', (await zk.create('/writes/' + randomUUID().slice(0, 13))).slice(8))
for (const pauseMs of [5, 20]) void repeat(pauseMs, create)
void repeat(300, async () => console.log('changed', (await zk.set('/config', Date.now())).version))`

describe('processes with disks, a store and a history, beside the former release @long', function () {
  this.timeout(300_000)
  const folder = testFolder()
  const old = join(folder, 'former')
  const started: RunningProgram[] = []
  const running: RunningProgram[] = []
  let ports: number[]
  after(() => Promise.all(started.map(member => member.kill())))

  const results = (what: string): string[] =>
    started.flatMap(({ lines }) => lines.flatMap(line => new RegExp(`^${what} (\\S+)$`).exec(line)?.[1] ?? []))

  /** Resolves when the member has found every acknowledged write, and each change of `/config` in its history. */
  async function start(slot: number, cwd: string): Promise<void> {
    const [written, changed] = [results('wrote'), Math.max(0, ...results('changed').map(Number))]
    const env = {
      VIVARIUM_STORE: pathToFileURL(join(folder, 'store')).href,
      VIVARIUM_SECRET: 'the secret of both releases',
      VIVARIUM_ADDRESS: '127.0.0.1',
      VIVARIUM_PEER_PORT: `${ports[slot]}`,
      VIVARIUM_DATA_DIR: join(folder, `${slot}`),
      VIVARIUM_HISTORY_PATHS: '/config',
      VIVARIUM_REPLACE_AFTER_MS: '15000',
    }
    const args = ['--input-type=module', '-e', MEMBER]
    const member = new RunningProgram(process.execPath, args, { cwd, env, lineWaitMs: 120_000 })
    started.push(member)
    running[slot] = member
    const found = new Set((await member.line(/^found ?(.*)/))[1]!.split(','))
    expect(written.filter(name => !found.has(name))).to.eql([])
    const [, version, versions] = await member.line(/^history (\d+) (.*)/)
    expect(Number(version)).to.be.at.least(changed)
    expect(versions).to.equal(`${[...Array(Number(version) + 1).keys()].reverse()}`)
  }

  async function allWrite(): Promise<void> {
    for (const member of running) {
      await member.line(/^voters 3/)
      for (let count = 0; count < WRITES_EACH; count++) await member.line(/^wrote /, member.lines.length)
    }
  }

  /** The first one founds or restores the fleet, and leads it. */
  async function begin(releases: readonly string[]): Promise<void> {
    for (const slot of SLOTS) await start(slot, releases[slot]!)
    await allWrite()
  }

  async function end(member: RunningProgram, signal: 'SIGTERM' | 'SIGHUP'): Promise<void> {
    member.signal(signal)
    expect(await member.ended, member.lines.slice(-20).join('\n')).to.eql({ code: 0, signal: null })
  }

  async function rollOut(release: string, signal: 'SIGTERM' | 'SIGHUP'): Promise<void> {
    for (const slot of SLOTS) {
      await end(running[slot]!, signal)
      await start(slot, release)
      await allWrite()
    }
  }

  async function exitAndLoseDisks(): Promise<void> {
    await Promise.all(running.map(member => end(member, 'SIGHUP')))
    for (const slot of SLOTS) rmSync(join(folder, `${slot}`), { recursive: true })
  }

  it('A44: fail no write in a rollout and back, and lose none if all exit and lose their disks', async function () {
    if (!hasCommit(FORMER_RELEASE)) {
      console.log(`      skipped: this copy of the repository does not have the commit ${FORMER_RELEASE}`)
      this.skip()
    }
    builtFile('lib', 'index.js')
    await buildPackage(FORMER_RELEASE, old)
    ports = await freePorts(SLOTS.length)
    await begin([old, old, old])
    await rollOut(root, 'SIGTERM')
    // The former release takes over from a leader that has uploaded more than it has committed.
    await rollOut(old, 'SIGHUP')
    expect(results('failed')).to.eql([])

    await exitAndLoseDisks()
    await begin([root, old, old])
    await exitAndLoseDisks()
    await start(0, old)
  })
})
