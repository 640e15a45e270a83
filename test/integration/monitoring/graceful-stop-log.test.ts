/** What the other members log about one that stops gracefully, on virtual time. */
import { expect } from 'chai'
import type { Logger } from '../../../lib/index.ts'
import { loggerWith } from '../../support/peers/loggers.ts'
import { fixed, joining, Pods } from '../../support/peers/pods.ts'

for (const [kind, optionsOf] of [
  ['a fixed list', fixed],
  ['autopilot', joining],
] as const)
  describe(`a graceful stop, with ${kind}`, () => {
    let pods: Pods
    let lines: string[]
    const logTo = (level: string) => (message: string, fields?: object) => {
      if (level === 'warn' || level === 'error' || /no link with|is back/.test(message))
        lines.push(`${level} ${(fields as { health?: string; resolved?: string }).health ?? 'resolved'}`)
    }
    const logger: Logger = loggerWith({ info: logTo('info'), warn: logTo('warn'), error: logTo('error') })
    const stop = async (role: string): Promise<number> => {
      const number = pods.inRole(role)[0]!
      await pods.of(pods.pod(number).opened!.close())
      pods.kill(number)
      return number
    }

    beforeEach(async () => {
      pods = new Pods()
      lines = []
      await pods.run([1, 2, 3], { ...optionsOf(), logger })
      lines = []
    })
    afterEach(() => pods.end())

    for (const role of ['following', 'leading'])
      it(`is no warning if the ${role} member is back within a minute`, async () => {
        const number = await stop(role)
        await pods.pass(50_000)
        expect(pods.health(pods.inRole('leading')[0]!).reasons.join()).to.include('it has stopped gracefully')
        pods.start(number)
        await pods.pass(20_000)
        expect(lines).to.deep.equal(['info member-down', 'info resolved'])
      })

    it('is one warning if the member stays away, also at an address that has gone silent', async () => {
      const number = await stop('following')
      await pods.pass(100)
      pods.cut([number], [1, 2, 3])
      await pods.pass(200_000)
      expect(lines).to.deep.equal(['info member-down', 'warn member-down'])
    })

    it('is an error only after a minute if it ends the quorum, and so is a start of one member', async () => {
      const errors = () => lines.splice(0).filter(line => line.startsWith('error') || line.endsWith('no-quorum'))
      const stopped = [await stop('following'), await stop('following')]
      await pods.pass(50_000)
      expect(errors()).to.deep.equal(['warn no-quorum'])
      await pods.pass(20_000)
      expect(errors()).to.deep.equal(['error no-quorum'])
      const last = [1, 2, 3].find(number => !stopped.includes(number))!
      await pods.of(pods.pod(last).opened!.close())
      pods.kill(last)
      pods.cut([last], stopped)
      pods.start(last)
      await pods.pass(50_000)
      expect(errors()).to.deep.equal(['warn no-quorum'])
      await pods.pass(20_000)
      expect(errors()).to.include('error no-quorum')
    })

    it('does not excuse a crash that ends the quorum', async () => {
      await stop('following')
      pods.kill(pods.inRole('following')[0]!)
      await pods.pass(10_000)
      expect(lines).to.include('error no-quorum')
    })

    it('does not excuse the next crash', async () => {
      const number = await stop('following')
      pods.start(number)
      await pods.pass(10_000)
      lines = []
      pods.kill(number)
      await pods.pass(3000)
      expect(lines).to.deep.equal(['warn member-down'])
    })
  })
