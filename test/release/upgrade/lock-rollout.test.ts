/**
 * Three processes with data directories take a lock and write, while they restart into this release and back. The
 * leader restarts last, so each release leads followers of the other. store-rollout.test.ts has members in memory.
 */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { builtFile, root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { FORMER_RELEASE } from '../former/exceptions.ts'
import { expectOneHolderAtATime, holdsOf, WROTE } from './holds.ts'
import { buildPackage, hasCommit } from './releases.ts'

/** It imports the package in whose folder it runs. */
const SERVICE = `
import { randomUUID } from 'node:crypto'
import { setTimeout } from 'node:timers/promises'
import { start } from 'vivarium'
import { Lock, untilShutdown } from 'vivarium/recipes'

const zk = await start({ stopOnSignal: true })
console.log('found', (await zk.getChildren('/', { fresh: true })).join())
await untilShutdown(zk, async signal => {
  while (!signal.aborted) {
    await new Lock(zk, '/lock').run(async lease => {
      const [name, began] = [randomUUID(), process.hrtime.bigint()]
      await zk.create('/' + name)
      console.log(['wrote', name, lease.fence, began, process.hrtime.bigint()].join(' '))
    }, { signal })
    console.log('is', zk.peer.status.role)
    await setTimeout(20)
  }
})`
const ROLE = /^is (leading|following)$/
/** How a member describes a message or flag that it does not know. It then only opens another link. */
const UNKNOWN_FRAME = /\(byte \d+\)|unexpected \w+ from/

describe(`processes with locks on disks, from ${FORMER_RELEASE} and back`, function () {
  this.timeout(300_000)
  const old = join(testFolder(), FORMER_RELEASE)
  const started: RunningProgram[] = []

  before(async function () {
    if (!hasCommit(FORMER_RELEASE)) {
      console.log(`      skipped: this copy of the repository does not have the commit ${FORMER_RELEASE}`)
      this.skip()
    }
    builtFile('lib', 'index.js')
    await buildPackage(FORMER_RELEASE, old)
  })
  afterEach(() => Promise.all(started.splice(0).map(member => member.kill())))

  for (const hasStore of [false, true])
    it(`B7, Z34: keep one holder and all writes ${hasStore ? 'with' : 'without'} a store, and understand each other`, async () => {
      const [folder, ports] = [testFolder(), await freePorts(3)]

      /** Resolves when the member has found every acknowledged write, and has made one as a voter. */
      async function start(port: number, cwd: string): Promise<RunningProgram> {
        const env = {
          VIVARIUM_JOIN: ports.map(each => `127.0.0.1:${each}`).join(),
          VIVARIUM_PEER_PORT: `${port}`,
          VIVARIUM_ADDRESS: '127.0.0.1',
          VIVARIUM_SECRET: 'the secret of both releases',
          VIVARIUM_DATA_DIR: join(folder, `${port}`),
          VIVARIUM_LOG_LEVEL: 'debug',
          ...(hasStore && { VIVARIUM_STORE: pathToFileURL(join(folder, 'store')).href }),
        }
        const acknowledged = holdsOf(started).map(({ name }) => name)
        const args = ['--input-type=module', '-e', SERVICE]
        const member = new RunningProgram(process.execPath, args, { cwd, env, lineWaitMs: 120_000 })
        started.push(member)
        expect((await member.line(/^found (.*)/))[1]!.split(',')).to.include.members(acknowledged)
        await member.line(ROLE)
        return member
      }

      const members = await Promise.all(ports.map(port => start(port, old)))
      for (const release of [root, old]) {
        const roles = await Promise.all(members.map(async member => (await member.line(ROLE, member.lines.length))[1]))
        const leader = roles.indexOf('leading')
        for (const at of [1, 2, 3].map(step => (leader + step) % 3)) {
          members[at]!.signal('SIGTERM')
          // A failed call would have ended it with another code.
          expect(await members[at]!.ended, members[at]!.lines.slice(-20).join('\n')).to.eql({ code: 0, signal: null })
          members[at] = await start(ports[at]!, release)
          for (const member of members) await member.line(WROTE, member.lines.length)
          expect(started.flatMap(({ lines }) => lines.filter(line => UNKNOWN_FRAME.test(line)))).to.eql([])
        }
      }
      expectOneHolderAtATime(started)
    })
})
