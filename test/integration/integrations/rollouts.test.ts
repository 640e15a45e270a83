/** Real processes that are replaced one by one, while they run items and a schedule. Needs a build. */
import { join } from 'node:path'
import { expect } from 'chai'
import { builtFile, root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { OF_READER, RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const SERVICE = join(root, 'test/integration/integrations/rollout-service.mjs')
const ROLLOUTS = 10

describe('ten rollouts of three instances', function () {
  this.timeout(900_000)
  let programs: RunningProgram[]
  beforeEach(() => {
    builtFile('lib', 'index.js')
    programs = []
  })
  afterEach(() => Promise.all(programs.map(program => program.kill())))

  for (const form of ['start()', 'Peer.open over IPC', 'NestJS', 'Fastify'])
    it(`K30, K31: repeat no item and no run of up to 3 s, with ${form}`, async () => {
      const [cwd, ports] = [testFolder(), await freePorts(3)]
      const boot = async (at: number): Promise<RunningProgram> => {
        const env = {
          ...OF_READER,
          VIVARIUM_ADDRESS: '127.0.0.1',
          VIVARIUM_JOIN: ports.map(port => `127.0.0.1:${port}`).join(),
          VIVARIUM_PEER_PORT: `${ports[at]}`,
          VIVARIUM_SECRET: 'sixteen bytes or more',
          VIVARIUM_DATA_DIR: join(cwd, `${at + 1}`),
        }
        const program = new RunningProgram(process.execPath, [SERVICE, form, `${at + 1}`, cwd], { cwd, env })
        programs.push(program)
        await program.line(/^booted$/)
        await program.line(/^began /)
        return program
      }
      // Nest raises the signal again when it has stopped.
      const clean = form === 'NestJS' ? { code: null, signal: 'SIGTERM' } : { code: 0, signal: null }
      const instances = await Promise.all([0, 1, 2].map(boot))
      const stopped: string[] = []
      for (let restarts = 0; restarts < 3 * ROLLOUTS; restarts++) {
        const former = instances[restarts % 3]!
        former.signal('SIGTERM')
        expect(await former.ended, former.lines.join('\n')).to.deep.equal(clean)
        stopped.push(...former.lines)
        instances[restarts % 3] = await boot(restarts % 3)
      }
      const names = (lines: string[], verb: string) =>
        lines.filter(line => line.startsWith(`${verb} `)).map(line => line.split(' ')[1])
      const begun = names(
        programs.flatMap(({ lines }) => lines),
        'began',
      )
      expect(begun).to.deep.equal([...new Set(begun)])
      expect(names(stopped, 'ended')).to.have.members(names(stopped, 'began'))
      const inStops = stopped.filter(line => line.endsWith('during the stop'))
      expect(inStops.filter(line => line.includes('entry-')).length).to.be.above(ROLLOUTS)
      expect(inStops.filter(line => !line.includes('entry-')).length).to.be.above(ROLLOUTS / 2)
    })
})
