/**
 * ZooKeeper's own clients against three processes of `vivarium serve`: plain, over TLS and with SASL.
 * Each runs once undisturbed, and once while the leader is killed under its writes.
 * With VIVARIUM_INTEROP=apache the same tests run against Apache ZooKeeper, to attribute a failure to client or server.
 */
import { expect } from 'chai'
import { RunningProgram } from '../../../support/running-program.ts'
import { Ensemble } from '../servers/ensemble.ts'
import { secrets } from '../servers/secrets.ts'
import { type Access, hostsOf, IDENTITIES, jvmFlags } from './access.ts'
import { PROGRAMS } from './programs.ts'
import { ZkCli, zkCliAbsence } from './zk-cli.ts'
import { afterTheKill, beforeTheKill, type Step } from './zk-cli-dialogue.ts'

/** Both cases make the same calls. The gate has the kill over a plain connection, and the other case with kazoo. */
const casesOf = (access: Access, client = 'zkCli') => [
  { title: `work${client.startsWith('kazoo') ? '' : ' @long'}`, kill: false },
  { title: `work while the leader is killed${access === 'plain' ? '' : ' @long'}`, kill: true },
]

describe("ZooKeeper's clients and three peers", function () {
  this.timeout(240_000)
  let ensemble: Ensemble
  let client: RunningProgram | undefined
  let tests = 0
  let root: string

  before(async () => {
    const { VIVARIUM_INTEROP } = process.env
    ensemble = await Ensemble.start(VIVARIUM_INTEROP === 'apache' ? 'apache' : 'vivarium')
  })
  beforeEach(() => {
    root = `/test-${++tests}`
  })
  afterEach(async () => {
    await client?.kill()
    await ensemble.startAll()
  })
  after(() => ensemble?.stop())

  for (const program of PROGRAMS) {
    for (const access of program.accesses) {
      describe(`${program.name}, ${access}`, () => {
        let command: string[]
        before(function () {
          skipIf(this, program.absence(access))
          command = program.command(access)
        })

        for (const { title, kill } of casesOf(access, program.name)) {
          it(title, async () => {
            const args = [...command.slice(1), hostsOf(ensemble, access), root, access, secrets()]
            client = new RunningProgram(command[0]!, args, { cwd: '.', input: true, lineWaitMs: 90_000 })
            await client.line(/^midway$/)
            expect(client.lines).to.include(`identity ${IDENTITIES[access].scheme}:${IDENTITIES[access].id}`)
            if (kill) await Promise.all([ensemble.killLeader(), client.line(/disconnected/)])
            client.type('go on')
            await client.line(/^done$/)
            expect(await client.ended).to.include({ code: 0 })
            if (!kill) expect(client.lines).not.to.include('disconnected')
          })
        }
      })
    }
  }

  describe('zkCli', () => {
    before(function () {
      skipIf(this, zkCliAbsence())
    })

    for (const access of ['plain', 'tls', 'sasl'] as const) {
      for (const { title, kill } of casesOf(access)) {
        it(`${access}: all its commands ${title}`, async () => {
          const shell = open(access, 'alice')
          await shell.connected()
          const [first, second] = [beforeTheKill(access), afterTheKill(access)]
          await play(shell, first)
          if (kill) await writeThroughTheKill(shell)
          await play(shell, second)
          const offered = (await shell.ask('help')).match(/(?<=^\t)\w+/gm)
          const tried = new Set([...first, ...second].map(([command]) => command.split(' ')[0]))
          expect([...tried, 'quit']).to.have.members(offered!)
          shell.type('sync /\nquit')
          expect(await shell.ended).to.include({ code: 0 })
        })
      }
    }

    it('sasl: gets AuthFailed for a wrong password', async () => {
      await open('sasl', 'untrusted').line(/state:AuthFailed/)
    })

    it('tls: gets no session with a certificate of another authority', async () => {
      const shell = open('tls', 'untrusted')
      expect(await shell.ask('ls /')).to.include('ConnectionLoss')
      expect(shell.lines.join()).not.to.include('SyncConnected')
    })
  })

  function open(access: Access, user: 'alice' | 'untrusted'): ZkCli {
    const shell = new ZkCli(hostsOf(ensemble, access), jvmFlags(access, user))
    client = shell
    return shell
  }

  async function play(shell: ZkCli, steps: readonly Step[]): Promise<void> {
    for (const [command, answer, event] of steps) {
      const from = shell.lines.length
      const printed = (await shell.ask(command.replace('/R', root))).replaceAll(root, '/R')
      if (typeof answer === 'string') expect(printed, command).to.equal(answer)
      else expect(printed, command).to.match(answer)
      if (event !== undefined) await shell.line(event, from)
    }
  }

  /** An acknowledged write counts once, and an unanswered one at most once. */
  async function writeThroughTheKill(shell: ZkCli): Promise<void> {
    let [version, unanswered, killed] = [0, 0, false]
    const write = async () => {
      const printed = await shell.ask(`set -s ${root}/writes x`)
      if (printed.includes('ConnectionLoss')) {
        unanswered++
        return
      }
      const next = Number(/dataVersion = (\d+)/.exec(printed)?.[1])
      expect(next, printed).to.be.within(version + 1, version + 1 + unanswered)
      version = next
      unanswered = 0
    }
    const keepWriting = async () => {
      while (!killed) await write()
    }
    await Promise.all([keepWriting(), ensemble.killLeader().finally(() => (killed = true))])
    await shell.line(/state:Disconnected/)
    do await write()
    while (unanswered > 0)
  }
})

function skipIf(context: Mocha.Context, why: string | undefined): void {
  if (why === undefined) return
  console.log(`      skipped: ${why}`)
  context.skip()
}
