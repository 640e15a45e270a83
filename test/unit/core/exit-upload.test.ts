/** Which acknowledgements a leader with a store and a history holds back. */
import { expect } from 'chai'
import { ExitUpload } from '../../../lib/core/exit-upload.ts'
import type { Outbox } from '../../../lib/core/outbox.ts'
import { TreeReports } from '../../../lib/core/tree-reports.ts'
import { EarlyCommit } from '../../../lib/core/zab/early-commit.ts'
import type { Leadership } from '../../../lib/core/zab/leadership.ts'
import { LearnerProgress } from '../../../lib/core/zab/learner-progress.ts'
import type { SessionId } from '../../../lib/model/ids.ts'
import type { Txn } from '../../../lib/model/messages/txn.ts'
import { ZERO, zxid } from '../../../lib/model/zxid.ts'
import { link, peer, proposal } from './zab/zab-world.ts'

const change: Txn = { kind: 'delete', path: '/config', replaces: ZERO }

function needsCommit(txn: Txn, volatile = false): boolean {
  const parts = {
    reports: new TreeReports({} as Outbox, ['/config']),
    members: { applied: { version: ZERO, members: [{ id: peer(1), role: 'participant', volatile }] } },
    state: { replica: { tree: new Map() } },
  }
  return new ExitUpload(parts as never).needsCommit(txn)
}

describe('a leader with a history', () => {
  it('Z36: holds a change of a kept znode back only if all voters have disks', () => {
    expect([needsCommit(change), needsCommit(change, true)]).to.eql([true, false])
  })

  it('Z36: holds back the end of a session whose znodes are too many to list', () => {
    const end = { kind: 'closeSession', session: '0000000000000001' as SessionId } as const
    expect([needsCommit(end), needsCommit({ ...end, deletes: [] })]).to.eql([true, false])
  })

  it('Z15: acknowledges no txn before such a change that its own disk lacks', () => {
    const tail = [1, 2, 3].map(counter => proposal(zxid(1, counter), zxid(1, counter - 1)))
    const earlyCommit = new EarlyCommit({
      log: {
        committed: zxid(1, 0),
        durable: zxid(1, 1),
        lists: [],
        after: () => tail.with(2, { ...tail[2]!, txn: change }),
      },
      quorum: { voters: new Set([1, 2]), isQuorum: () => true },
      outbox: { send() {} },
      needsCommit: (txn: Txn) => txn === change,
      isVolatile: () => false,
    } as unknown as Leadership)
    const learner = new LearnerProgress(peer(2), link(2), 'participant', 1, 0)
    learner.stage = 'active'
    earlyCommit.update(learner)
    expect(learner.leaderAcked).to.eql(zxid(1, 1))
  })
})
