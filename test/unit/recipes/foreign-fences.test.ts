import { expect } from 'chai'
import { Lock } from '../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../lib/testing/index.ts'
import { Heard } from '../../support/refusal.ts'

describe('a lock that meets a contender of another library', () => {
  const hex = '0123456789abcdef'.repeat(2)
  const rows = [
    ['warns once of kazoo in a high epoch', `${hex}__lock__`, true, 1],
    ["warns of kazoo with Curator's label", `${hex}-lock-`, true, 1],
    ['does not warn in a low epoch', `${hex}__lock__`, false, 0],
    ['does not warn of a name like its own', '_c_01234567-89ab-cdef-0123-456789abcdef-lock-', true, 0],
  ] as const
  for (const [title, name, epochFromClock, warnings] of rows)
    for (const call of ['acquire', 'tryAcquire'] as const)
      it(`${title}, in ${call}`, async () => {
        const logger = new Heard()
        await using ensemble = await openEnsemble(1, { logger: () => logger, peer: { epochFromClock } })
        const zk = await ensemble.client(1)
        for (const path of ['/a', '/b']) {
          await zk.create(`${path}/${name}`, undefined, { sequential: true, parents: true })
          await Promise.allSettled([new Lock(zk, path)[call]({ timeout: 100 })])
        }
        expect(logger.lines.filter(line => /^warn .*kazoo/.test(line))).to.have.length(warnings)
      })
})
