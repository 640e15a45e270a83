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
