import { expect } from 'chai'
import { CrashWatch } from '../../../lib/host/monitors/crash-watch.js'
import type { PeerId } from '../../../lib/model/ids.js'
import { mergedCrashes } from '../../../lib/model/members/crashes.js'
import { ZERO } from '../../../lib/model/zxid.js'
import type { AutopilotNotice } from '../../../lib/platform/transport/autopilot-notice.js'

const id = 2 as PeerId
const RUNS: AutopilotNotice = { kind: 'notice', stay: 'permanent' }

/** A peer that serves, and has a link with member 2. */
function watching(link: { notice?: AutopilotNotice } = { notice: RUNS }) {
  const facts = { wall: 1000, needed: true, isVacant: false }
  const watch = new CrashWatch({ wall: () => facts.wall }, () => ({
    stateOf: () => ({ needed: facts.needed }) as never,
    errorsOf: () => [
      { text: 'refused', health: 'member-down', isVacant: facts.isVacant },
      // The address of a container goes silent soon after its process has ended.
      { text: 'unreachable', health: 'member-down' },
    ],
  }))
  const status = (serving: boolean, isListed: boolean) => {
    const members = isListed ? [{ id, address: 'tcp://b:1', role: 'participant' as const }] : []
    watch.statusChanged({ serving, confirming: false, list: { version: ZERO, members } })
  }
  const relink = (source: string) => {
    watch.linked({ peer: id, incarnation: 'one', notice: link.notice })
    watch.heard({ peer: id }, source)
  }
  status(true, true)
  relink('first')
  return { watch, facts, status, relink, crashed: () => watch.crashes.map(({ at }) => at) }
}

describe('the watch for crashes', () => {
  it('keeps a member that is removed after a silent end, with the time of that end, for a day', () => {
    const { watch, facts, status, crashed } = watching()
    watch.unlinked(id)
    expect(crashed()).to.deep.equal([])
    Object.assign(facts, { wall: 2000, isVacant: true })
    expect(crashed()).to.deep.equal([1000])
    status(true, false)
    expect(crashed()).to.deep.equal([1000])
    facts.wall += 86_400_000
    expect(crashed()).to.deep.equal([])
  })

  it('counts a member that returns as another process, and not a link that returns', () => {
    const { watch, relink, crashed } = watching()
    watch.unlinked(id)
    relink('first')
    expect(crashed()).to.deep.equal([])
    watch.unlinked(id)
    relink('second')
    expect(crashed()).to.deep.equal([1000])
  })

  it('counts no announced stop, and no member that announces none', () => {
    for (const link of [{ notice: { ...RUNS, intent: 'closing' as const } }, {}]) {
      const { watch, status, crashed } = watching(link)
      watch.unlinked(id)
      status(true, false)
      expect(crashed()).to.deep.equal([])
    }
  })

  it('counts no member whose stop this peer may have missed: it was cut off, or needed no link', () => {
    const [cutOff, standby] = [watching(), watching()]
    standby.facts.needed = false
    for (const each of [cutOff, standby]) each.watch.unlinked(id)
    cutOff.status(false, true)
    for (const { status, crashed } of [cutOff, standby]) {
      status(true, false)
      expect(crashed()).to.deep.equal([])
    }
  })

  it('lists a crash once for all its witnesses, and a repeated one each time', () => {
    const at = (...times: number[]) => times.map(at => ({ id, at, address: '' }))
    expect(mergedCrashes([at(1000), undefined, at(1010, 3000), at(900_000)])).to.deep.equal(at(900_000, 3000, 1000))
  })
})
