/** Real processes of three services change their settings twice a second. simulation/confirmation/ has more seeds. */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { builtFile } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { eventually } from '../../support/until.ts'
import { PostgresServer } from '../stores/postgres-server.ts'

const SERVICES = ['gateway', 'orders', 'worker']

describe('W24: services that change their settings', function () {
  this.timeout(300_000)
  const programs: RunningProgram[] = []
  let server: PostgresServer | undefined
  afterEach(async () => {
    await Promise.all(programs.splice(0).map(program => program.kill()))
    await server?.stop()
    server = undefined
  })

  for (const deployment of ['disks', 'PostgreSQL'])
    it(`fail no call through scaling, a rollout and a stop of one member, on ${deployment}`, async () => {
      const folder = testFolder()
      server = deployment === 'disks' ? undefined : new PostgresServer({ isQuick: true })
      await server?.start()
      const shared = {
        VIVARIUM_STORE: server?.url() ?? pathToFileURL(join(folder, 'store')).href,
        VIVARIUM_SECRET: randomBytes(32).toString('base64'),
        VIVARIUM_ADDRESS: '127.0.0.1',
      }
      const ports = await freePorts(6)
      const lines: string[] = []
      const running = new Map<number, RunningProgram>()
      const confirmed = () => lines.filter(line => line === 'confirmed').length
      const start = async (index: number): Promise<void> => {
        const disk = server === undefined && { VIVARIUM_DATA_DIR: join(folder, `${index}`) }
        const env = {
          ...shared,
          ...disk,
          VIVARIUM_SERVICE: SERVICES[index % SERVICES.length],
          VIVARIUM_PEER_PORT: `${ports[index]}`,
        }
        const args = [join(import.meta.dirname, 'service.mjs'), pathToFileURL(builtFile('lib', 'index.js')).href]
        const program = new RunningProgram(process.execPath, args, {
          cwd: folder,
          env,
          onLine: line => lines.push(line),
        })
        programs.push(program)
        running.set(index, program)
        await program.line(/^(?:confirmed|failed)/)
      }
      const stop = async (index: number): Promise<void> => {
        running.get(index)!.signal('SIGTERM')
        expect(await running.get(index)!.ended).to.deep.equal({ code: 0, signal: null })
      }
      const goOn = async (): Promise<void> => {
        const target = confirmed() + 6
        await eventually(() => expect(confirmed(), lines.at(-1)).to.be.at.least(target))
      }

      await start(0)
      await Promise.all([1, 2, 3, 4, 5].map(start))
      await goOn()
      await Promise.all([3, 4, 5].map(stop))
      for (const index of [0, 1, 2]) {
        await goOn()
        await stop(index)
        await goOn()
        await start(index)
      }
      for (const index of [0, 1]) {
        await stop(index)
        await goOn()
      }
      expect(lines.filter(line => line.startsWith('failed'))).to.deep.equal([])
    })
})
