import { expect } from 'chai'
import { HeardNotifications } from '../../../../lib/core/election/heard-notifications.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import type { Notification } from '../../../../lib/model/messages/messages.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'

const [one, two, three] = [1, 2, 3] as PeerId[] as [PeerId, PeerId, PeerId]

function says(of: Partial<Notification>): Notification {
  return { kind: 'notification', role: 'looking', leader: one, zxid: ZERO, epoch: 0, round: 1, ...of }
}

describe('the last words of the members', () => {
  const words = () => new HeardNotifications(two, new Set([three, two, one]))

  it('Z29: list the unsynced and the damaged voters, and what blocks the bootstrap, in ascending order', () => {
    const said = words()
    said.hear(three, says({ role: 'repairing' }))
    said.hear(one, says({ unsynced: true, empty: true }))
    expect(said.voterStates({ unsynced: true, empty: true }, false)).to.deep.equal({
      damaged: [three],
      unsynced: [one, two],
      firstStart: { unheard: [], holding: [three], origins: [] },
    })
  })

  it('E7: are dropped with their link, and replaced by the next notification', () => {
    const said = words()
    said.hear(three, says({ role: 'repairing' }))
    expect(said.voterStates({}, false).damaged).to.deep.equal([three])
    said.hear(three, says({}))
    expect(said.voterStates({}, false).damaged).to.deep.equal([])
    said.forget(three)
    expect(said.voterStates({}, false).firstStart.unheard).to.deep.equal([one, three])
  })

  it('are evaluated again only when the disk state of this peer changes', () => {
    const said = words()
    const before = said.voterStates({ unsynced: true }, true)
    expect(before).to.deep.include({ damaged: [two], unsynced: [two] })
    expect(said.voterStates({ unsynced: true }, true)).to.equal(before)
    expect(said.voterStates({ unsynced: true }, false).damaged).to.deep.equal([])
    expect(said.voterStates({}, false).unsynced).to.deep.equal([])
  })
})
