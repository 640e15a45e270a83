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

  it('Z29: say who is fresh, who is damaged, and what a first start waits for, in ascending order', () => {
    const said = words()
    said.hear(three, says({ role: 'repairing' }))
    said.hear(one, says({ fresh: true, blank: true }))
    expect(said.standings({ fresh: true, blank: true }, false)).to.deep.equal({
      damaged: [three],
      fresh: [one, two],
      firstStart: { unheard: [], holding: [three], origins: [] },
    })
  })

  it('E7: count for nothing of whoever is gone, and follow what is said next', () => {
    const said = words()
    said.hear(three, says({ role: 'repairing' }))
    expect(said.standings({}, false).damaged).to.deep.equal([three])
    said.hear(three, says({}))
    expect(said.standings({}, false).damaged).to.deep.equal([])
    said.forget(three)
    expect(said.standings({}, false).firstStart.unheard).to.deep.equal([one, three])
  })

  it('are judged anew when this peer becomes another, and only then', () => {
    const said = words()
    const before = said.standings({ fresh: true }, true)
    expect(before).to.deep.include({ damaged: [two], fresh: [two] })
    expect(said.standings({ fresh: true }, true)).to.equal(before)
    expect(said.standings({ fresh: true }, false).damaged).to.deep.equal([])
    expect(said.standings({}, false).fresh).to.deep.equal([])
  })
})
