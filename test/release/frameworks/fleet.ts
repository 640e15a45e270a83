/**
 * Three instances of an example, set up by environment variables alone, while one after another is killed or frozen.
 * The tests are the steps of one scenario, so a failure ends it.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { freePorts } from '../../support/free-ports.ts'
import { OF_READER } from '../../support/running-program.ts'
import { run, write } from '../bundlers/project.ts'
import { endAtFailure, eventually, Instance } from './instance.ts'
import { installExample } from './projects.ts'
import type { Trial } from './trials.ts'

const LIMIT = 20
/** What a killed or frozen instance may have taken from the limit without using it. */
const WASTED_MAX = 5

export function describeFleet(name: string, trial: Trial): void {
  const { example, versions, command, env, prepare, endsBySignal, hasSlowRoute } = trial
  const endAtTerm = endsBySignal ? { code: null, signal: 'SIGTERM' } : { code: 0, signal: null }
  describe(`three instances of ${name}`, () => {
    let all: Instance[] = []
    let allowed = 0
    const without = (absent: Instance) => all.filter(each => each !== absent)

    before(async () => {
      const project = await installExample(example, versions)
      prepare?.(project)
      write(project, { '.vivarium/secret': 'of the developer', '.vivarium/store/record': 'of the developer' })
      await run(project, ['npm', 'run', 'build', '--if-present'], { ...env, ...OF_READER })
      expect(existsSync(join(project, '.next/standalone/.vivarium')), 'the build has copied .vivarium').to.equal(false)
      write(project, { secret: 'the secret of these three instances\n' })
      const ports = await freePorts(6)
      const peerPorts = ports.splice(3)
      const common = {
        ...env,
        NODE_ENV: 'production',
        VIVARIUM_JOIN: peerPorts.map(port => `127.0.0.1:${port}`).join(),
        VIVARIUM_SECRET_FILE: join(project, 'secret'),
        VIVARIUM_SESSION_TIMEOUT: '5000',
      }
      all = ports.map((port, index) => {
        const own = { VIVARIUM_PEER_PORT: `${peerPorts[index]}`, VIVARIUM_DATA_DIR: join(project, `data-${index}`) }
        return new Instance(project, command, port, { ...common, ...own })
      })
    })
    afterEach(endAtFailure(() => all))
    after(() => Promise.all(all.map(({ program }) => program.kill())))

    /** Resolves with the first of these instances that runs the job from now on. */
    async function nextToTick(among: readonly Instance[]): Promise<Instance> {
      const before = among.map(({ ticks }) => ticks.length)
      const ticking = () => among.find(({ ticks }, index) => ticks.length > before[index]!)
      await eventually(() => expect(ticking(), 'an instance that runs the job').not.to.equal(undefined))
      return ticking()!
    }

    async function spreadFlag(value: boolean, among: readonly Instance[]): Promise<void> {
      await among[0]!.setFlag(value)
      await Promise.all(among.map(each => each.hasFlag(value)))
    }

    /** Sends `count` requests to each instance, all at once. */
    async function search(among: readonly Instance[], count: number): Promise<void> {
      const calls = among.flatMap(each => Array.from({ length: count }, () => each.call('/search')))
      for (const { status, text } of await Promise.all(calls)) {
        expect(status, text).to.be.oneOf([200, 429])
        if (status === 200) allowed += 1
      }
    }

    it('form an ensemble', async () => {
      await Promise.all(all.map(each => each.ready()))
      await Promise.all(all.map(each => each.hasFlag(false)))
    })

    it('all get a changed flag', async () => {
      await spreadFlag(true, all)
      await search(all, 2)
    })

    it('go on when the one with the job is killed, and it catches up after a restart', async () => {
      const killed = await nextToTick(all)
      await killed.program.kill()
      await nextToTick(without(killed))
      await spreadFlag(false, without(killed))
      await search(without(killed), 2)
      killed.start()
      await killed.ready()
      await killed.hasFlag(false)
      // That is also the default, so only a second change proves that it follows the tree.
      await spreadFlag(true, all)
    })

    it('go on when the one with the job is frozen, and it catches up when it continues', async () => {
      const frozen = await nextToTick(all)
      frozen.program.signal('SIGSTOP')
      await nextToTick(without(frozen))
      await spreadFlag(false, without(frozen))
      await search(without(frozen), 2)
      frozen.program.signal('SIGCONT')
      await search([frozen], 2)
      await frozen.hasFlag(false)
      await frozen.ready()
    })

    it(`have allowed at most ${LIMIT} requests together`, async () => {
      for (let round = 0; round < 3; round += 1) await search(all, LIMIT)
      expect(allowed).to.be.within(LIMIT - WASTED_MAX, LIMIT)
    })

    it('lose no request on a busy connection when one stops', async () => {
      const stopped = all[0]!
      const { program } = stopped
      const slow = hasSlowRoute ? stopped.call('/slow', { method: 'POST' }) : undefined
      if (slow) await program.line(/^slow request has begun/)
      const outcomes = await stopped.writeUntilRefused(() => program.signal('SIGTERM'), trial.resetsNewConnections)
      expect(outcomes.filter(each => each !== 200 && each !== 204)).to.deep.equal([])
      expect(await program.ended).to.deep.equal(endAtTerm)
      if (slow) {
        expect(await slow).to.deep.equal({ status: 200, text: 'slow' })
        expect(program.lines).to.include('after() has ended')
      }
      stopped.start()
      await stopped.ready()
    })

    it('leave at SIGUSR2, and exit at SIGTERM', async () => {
      const [leaving, ...others] = all.map(({ program }) => program)
      leaving!.signal('SIGUSR2')
      expect(await leaving!.ended).to.deep.equal({ code: 0, signal: null })
      await eventually(() => expect(all.flatMap(({ lines }) => lines).join()).to.include('asked to leave'))
      await nextToTick(all)
      for (const program of others) program.signal('SIGTERM')
      expect(await Promise.all(others.map(({ ended }) => ended))).to.deep.equal([endAtTerm, endAtTerm])
    })

    it('have run no tick twice', () => {
      const ticks = all.flatMap(({ ticks }) => ticks).sort((a, b) => a - b)
      expect(ticks).to.deep.equal([...new Set(ticks)])
    })
  })
}
