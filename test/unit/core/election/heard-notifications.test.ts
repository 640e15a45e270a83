import { expect } from 'chai'
import { HeardNotifications } from '../../../../lib/core/election/heard-notifications.js'
import type { PeerId } from '../../../../lib/model/ids.js'
import type { Notification } from '../../../../lib/model/messages/messages.js'
import { ZERO } from '../../../../lib/model/zxid.js'

const [one, two, three] = [1, 2, 3] as PeerId[] as [PeerId, PeerId, PeerId]

function says(of: Partial<Notification>): Notification {
  return { kind: 'notification', role: 'looking', leader: one, zxid: ZERO, epoch: 0, round: 1, ...of }
}

describe('the last words of the members', () => {
  const words = () => new HeardNotifications(two, new Set([three, two, one]))

  it('Z29: list the unsynced and the damaged voters, and what blocks the bootstrap, in ascending order', () => {
    const said = words()
    said.hear(three, says({ role: 'repairing' }))
    said.hear(one, says({ fresh: true, blank: true }))
    expect(said.voterStates({ fresh: true, blank: true }, false)).to.deep.equal({
      damaged: [three],
      fresh: [one, two],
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
    const before = said.voterStates({ fresh: true }, true)
    expect(before).to.deep.include({ damaged: [two], fresh: [two] })
    expect(said.voterStates({ fresh: true }, true)).to.equal(before)
    expect(said.voterStates({ fresh: true }, false).damaged).to.deep.equal([])
    expect(said.voterStates({}, false).fresh).to.deep.equal([])
  })
})
