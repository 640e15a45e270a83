import { expect } from 'chai'
import { CrashWatch } from '../../../lib/host/monitors/crash-watch.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { mergedCrashes } from '../../../lib/model/members/crashes.ts'
import { successorOf } from '../../../lib/model/members/lineage.ts'
import { ZERO } from '../../../lib/model/zxid.ts'
import type { AutopilotNotice } from '../../../lib/platform/transport/autopilot-notice.ts'
import { decodeReportFrame, type WitnessFrame } from '../../../lib/platform/transport/report-frame.ts'

const id = 2 as PeerId
const RUNS: AutopilotNotice = { kind: 'notice', stay: 'permanent' }

/** A peer that serves, and has a link with member 2. */
function watching(link: { notice?: AutopilotNotice } = { notice: RUNS }) {
  const facts = { wall: 1000, needed: true, isVacant: false }
  const neighbours = () => ({
    stateOf: () => ({ needed: facts.needed }) as never,
    errorsOf: () => [
      { text: 'refused', health: 'member-down' as const, isVacant: facts.isVacant },
      // The address of a container goes silent soon after its process has ended.
      { text: 'unreachable', health: 'member-down' as const },
    ],
  })
  const watch = new CrashWatch({ wall: () => facts.wall }, neighbours, () => 'own-host')
  const status = (serving: boolean, isListed: boolean) => {
    const members = isListed ? [{ id, address: 'tcp://b:1', role: 'participant' as const }] : []
    watch.statusChanged({ peer: 1 as PeerId, serving, confirming: false, list: { version: ZERO, members } })
  }
  const relink = (source: string) => {
    watch.linked({ peer: id, incarnation: 'one', notice: link.notice, sendFrame() {} })
    watch.heard({ peer: id }, source)
  }
  status(true, true)
  relink('first')
  /** Links another member, and returns the frames that it gets. */
  const listen = (peer: number) => {
    const frames: WitnessFrame[] = []
    const sendFrame = (frame: Uint8Array) => void frames.push(decodeReportFrame(frame)!.witness!)
    watch.linked({ peer: peer as PeerId, incarnation: 'other', notice: RUNS, sendFrame })
    return frames
  }
  return { watch, listen, facts, status, relink, crashed: () => watch.crashes.map(({ at }) => at) }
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

  it('W24: doubts for an hour that a member is dead if it is removed for its silence, unless it returns', () => {
    const removedAfter = (ms: number) => {
      const all = watching()
      all.watch.unlinked(id)
      all.facts.wall += ms
      all.status(true, false)
      return all
    }
    const [proven, silent, returned] = [removedAfter(900), removedAfter(60_000), removedAfter(60_000)]
    returned.status(true, true)
    expect([proven, silent, returned].map(({ watch }) => watch.unproven.length)).to.deep.equal([0, 1, 0])
    silent.facts.wall += 3_600_000
    expect(silent.watch.unproven).to.deep.equal([])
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

  it('counts a voter without which this peer recovers the ensemble, and none that is missing from another list', () => {
    const [self, other, first] = [1 as PeerId, 3 as PeerId, '9f86d081884c7d65']
    const crashedAfter = (voter: PeerId, founding: string) => {
      const { watch, crashed } = watching()
      const looks = (voter: PeerId, founding: string) => {
        const members = [{ id: voter, address: 'tcp://b:1', role: 'participant' as const }]
        const list = { version: ZERO, members, founding }
        watch.statusChanged({ peer: self, serving: false, confirming: false, list })
      }
      watch.unlinked(id)
      looks(id, first)
      looks(voter, founding)
      return crashed()
    }
    const recovered = successorOf(first, '0x20000000c-1a2b3c4d5e6f')
    expect(crashedAfter(self, recovered)).to.deep.equal([1000])
    expect(crashedAfter(other, recovered)).to.deep.equal([])
    expect(crashedAfter(self, first)).to.deep.equal([])
  })

  it('tells its links of a crash with its host, and each later link too', () => {
    const { watch, listen, status } = watching()
    const before = listen(3)
    watch.told({ peer: id }, { host: 'host-b', crashes: [] })
    watch.unlinked(id)
    status(true, false)
    const told = { host: 'own-host', crashes: [{ id, at: 1000, address: 'tcp://b:1', host: 'host-b' }] }
    expect([before, listen(4)]).to.deep.equal([[{ host: 'own-host', crashes: [] }, told], [told]])
  })

  it('inherits each crash once, hands it on, and forgets it a day after it', () => {
    const { watch, listen, facts, status, crashed } = watching()
    const crashes = [1010, 51_000, 101_000].map(at => ({ id, at, address: 'tcp://b:1' }))
    watch.unlinked(id)
    for (const peer of [3, 4, 3]) watch.told({ peer: peer as PeerId }, { crashes })
    status(true, false)
    expect(crashed()).to.deep.equal([1000, 51_000, 101_000])
    facts.wall = 86_400_000 + 60_000
    expect(listen(5)[0]!.crashes).to.deep.equal(crashes.slice(2))
  })

  it('lists a crash once for all its witnesses, and a repeated one each time', () => {
    const at = (...times: number[]) => times.map(at => ({ id, at, address: '' }))
    expect(mergedCrashes([at(1000), undefined, at(1010, 3000), at(900_000)])).to.deep.equal(at(900_000, 3000, 1000))
  })
})
