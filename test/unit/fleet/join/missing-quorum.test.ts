import { expect } from 'chai'
import { missingQuorum } from '../../../../lib/fleet/join/missing-quorum.ts'
import type { QueryResult } from '../../../../lib/fleet/join/peer-query.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'

describe('a joining peer that finds one of three voters', () => {
  function stepWith(process: string | undefined): string {
    const members = [1, 2, 3].map(id => ({ id, address: `memory://${id}`, role: 'participant', process }))
    const found = { kind: 'member', id: 1, at: 'memory://1', serving: false, list: { version: ZERO, members } }
    const view = { members: [found], joiningPeers: [], answers: new Map() } as unknown as QueryResult
    return missingQuorum(view, ['memory://1', 'memory://2']).next
  }

  it('speaks of lost data and a recovery only without a store', () => {
    expect(stepWith(undefined)).to.include('data are lost for good')
    expect(stepWith('a process')).to.include('Start or reconnect').and.not.to.include('lost')
  })
})
