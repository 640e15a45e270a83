import { expect } from 'chai'
import { waitLog } from '../../../../lib/fleet/join/wait-log.ts'
import { waitingCause } from '../../../../lib/fleet/store/fleet-store.ts'
import { ZooKeeperError } from '../../../../lib/model/errors.ts'
import type { Clock } from '../../../../lib/platform/clock.ts'
import { silentLogger } from '../../../../lib/platform/logger.ts'
import { explain } from '../../../../lib/store/postgres/postgres-errors.ts'

describe('the log of a wait for the store', () => {
  for (const [code, level] of [
    ['28P01', 'warn'],
    ['42501', 'warn'],
    ['25006', 'warn'],
    ['DEPTH_ZERO_SELF_SIGNED_CERT', 'warn'],
    ['57P03', 'info'],
    ['ECONNREFUSED', 'info'],
  ])
    it(`has one line of level ${level} at once for ${code}`, () => {
      const levels: string[] = []
      const logger = { ...silentLogger, info: () => levels.push('info'), warn: () => levels.push('warn') }
      const log = waitLog({ now: () => 0 } as Clock, logger, 'waiting')
      const cause = explain(Object.assign(new Error('no'), { code }), '')
      for (const name of ['a', 'b']) log(waitingCause(new ZooKeeperError('STORE_FAILED', name, { cause })))
      expect(levels).to.deep.equal([level])
    })
})
