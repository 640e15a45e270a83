/** E7: the steps of an election with voters whose files are copies. test/simulation/fleet/copies has whole runs. */
import { expect } from 'chai'
import { CopiedVoter } from '../../../../lib/core/election/copied-voter.ts'
import type { LinkId, PeerId } from '../../../../lib/model/ids.ts'
import type { Notification } from '../../../../lib/model/messages/messages.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'
import { Bench } from '../core-bench.ts'

const epochs = (epoch: number) => ({ accepted: epoch, current: epoch })
const vote = (leader: number, epoch: number) => ({ leader: leader as PeerId, zxid: ZERO, epoch })
const looking = (leader: number, epoch: number, round = 1): Notification => ({
  ...{ kind: 'notification', role: 'looking', round },
  ...vote(leader, epoch),
})

describe('E7: a voter whose files are a copy', () => {
  /** Voters 1 and 3 are copies, and only 3 has the last epoch. Only 1 hears all voters. */
  function withBestOutOfReach(): Bench {
    const bench = new Bench(3)
    bench.start(1, epochs(1), [], true)
    bench.start(2, epochs(1))
    bench.start(3, epochs(2), [], true)
    bench.link(1, 2)
    bench.link(1, 3)
    bench.pass(60_000, () => bench.serving(1) || bench.serving(2))
    return bench
  }

  it('neither grants a vote to a worse log than the best, nor asks for votes, when the election stalls', () => {
    const bench = withBestOutOfReach()
    const asksOrGrants = bench
      .peer(1)
      .said.filter(each => each.kind === 'send' && ['voteRequest', 'voteGrant'].includes(each.message.kind))
    expect([asksOrGrants, bench.serving(1), bench.serving(2)]).to.deep.equal([[], false, false])
    bench.relink()
    bench.pass(60_000, () => bench.serving(1, 2, 3))
    expect([bench.serving(1, 2, 3), bench.peer(1).core.status.leader]).to.deep.equal([true, 3])
  })

  it('abstains again when a voter is gone, which may return with other data', () => {
    const bench = withBestOutOfReach()
    expect(bench.peer(1).core.status.abstainsAsCopy).to.equal(false)
    bench.unlink(1, 3)
    bench.settle()
    expect(bench.peer(1).core.status.abstainsAsCopy).to.equal(true)
  })

  it('announces its own log while it abstains, although it hears a worse vote of a later round', () => {
    const bench = new Bench(3)
    const copy = bench.start(3, epochs(2), [], true)
    bench.start(2, epochs(1))
    bench.link(2, 3)
    bench.settle()
    copy.step({ kind: 'message', link: copy.links.get(2) as LinkId, message: looking(2, 1, 9) })
    const last = copy.said.flatMap(each => (each.kind === 'send' ? each.message : [])).at(-1)
    expect(last).to.deep.include({ role: 'repairing', round: 9, leader: 3, epoch: 2 })
  })

  it('backs no vote for a log that its candidate no longer has', () => {
    const heard = new Map([2, 3].map(id => [id, looking(3, id === 2 ? 5 : 1)]))
    const copy = new CopiedVoter(heard)
    const voters = new Set([1, 2, 3] as PeerId[])
    expect([copy.review(vote(1, 1), voters), copy.floor]).to.deep.equal([false, undefined])
    heard.set(3, looking(3, 5))
    expect([copy.review(vote(1, 1), voters), copy.floor]).to.deep.equal([true, vote(3, 5)])
  })
})
