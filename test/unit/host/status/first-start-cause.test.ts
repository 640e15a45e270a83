import { expect } from 'chai'
import type { FirstStartWait } from '../../../../lib/core/peer-status.ts'
import { firstStartCause } from '../../../../lib/host/status/leaderless-causes.ts'
import { blockingCause } from '../../../../lib/model/health-causes.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'

describe('an initial voter that waits for the others', () => {
  const wait: FirstStartWait = { unheard: [1, 3] as PeerId[], holding: [], origins: [] }
  const stepAt = (code: 'no-quorum' | 'majority-lost') =>
    firstStartCause(2 as PeerId, wait, blockingCause(code, '')).next

  it('P7: says how to begin again only if they have ended', () => {
    expect(stepAt('no-quorum')).to.equal('Start or reconnect voters 1, 3')
    expect(stepAt('majority-lost')).to.include('to begin an empty ensemble')
  })
})
