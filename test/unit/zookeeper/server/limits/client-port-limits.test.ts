import { expect } from 'chai'
import { clientPortNumbers } from '../../../../../lib/host/options/client-port-options.ts'
import {
  clientPortLimits,
  type Refusal,
  reasonOf,
} from '../../../../../lib/zookeeper/server/limits/client-port-limits.ts'

/** Options that adjust a limit or the listener, and are not limits themselves. */
const adjusting = [
  'listenBacklog',
  'connectionTokensFillMs',
  'connectionTokensFillCount',
  'connectionTokensFreezeMs',
  'largeRequestBytes',
  'requestThrottleStallMs',
]

describe('the limits of a client port', () => {
  it('are all in one table', () => {
    expect([...Object.keys(clientPortLimits), ...adjusting]).to.have.members(Object.keys(clientPortNumbers))
  })

  it('have the names in the log that operators know', () => {
    const refusing = Object.entries(clientPortLimits).filter(([, [, , overLimit]]) => overLimit.startsWith('refuse'))
    expect(refusing.map(([limit]) => reasonOf(limit as Refusal))).to.deep.equal([
      'connections',
      'connections of the address',
      'pace',
      'pace of the address',
      'without a session',
      'sessions at once',
      'large requests',
    ])
  })
})
