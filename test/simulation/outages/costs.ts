/** The failure detector costs nothing at rest, and nothing beside members that do not have it (L14). */
import type { PeerId } from '../../../lib/model/ids.js'
import { cutOff, type Fault, frozen, onlySends } from './member-faults.js'
import { OLDER_PROTOCOL, speakOlderProtocol } from './older-members.js'
import { ALL_TIMEOUTS_MS, Outage, type OutageOptions, TICK_MS } from './outage.js'
import { WORST_MS } from './silent-leader.js'
import { describeSetting, type Size, settings } from './size.js'

export function costs(size: Size): void {
  describe('L14: an idle member sends no more messages and wakes no more often than with probeTimeoutMs: 0', () => {
    for (const setting of settings.filter(({ writers }) => writers === 'none'))
      it(describeSetting(setting), async () => {
        const without = await workAtRest({ seed: 1, ...setting, peer: { probeTimeoutMs: 0 } }, size.noiseMs)
        const { script, counts } = await workAtRest({ seed: 1, ...setting }, size.noiseMs)
        for (const [what, count] of counts) {
          const before = without.counts.get(what) ?? 0
          // The time may begin and end at different points of a heartbeat.
          script.demand(
            'L14',
            `${what}: ${count}, and ${before} without the detector`,
            count <= before * (1 + TICK_MS / size.noiseMs),
          )
        }
      })
  })

  describe(`L14: beside members of protocol ${OLDER_PROTOCOL}, writes pause no longer than among those alone`, () => {
    const faults = size.crossed
      ? { 'is frozen': frozen, 'is cut off': cutOff, 'only sends': onlySends }
      : { 'is frozen': frozen }
    // The largest id leads at first.
    const mixes = [
      { voters: 3, older: [3], isQuick: false },
      { voters: 3, older: [1], isQuick: false },
      { voters: 3, older: [1, 2], isQuick: false },
      { voters: 5, older: [1, 2], isQuick: false },
      { voters: 5, older: [1], isQuick: true },
      { voters: 5, older: [4], isQuick: true },
    ]
    for (const [name, fault] of Object.entries(faults))
      for (const { voters, older, isQuick } of mixes.filter((_, index) => size.crossed || index % 2 === 0))
        it(`when the leader ${name}: ${voters} voters, of which ${older} are older`, async () => {
          const all = Array.from({ length: voters }, (_, index) => index + 1)
          const before = await pauseBeside(all, voters, fault)
          const { ms, outage } = await pauseBeside(older, voters, fault)
          // A heartbeat interval is the difference that chance makes.
          outage.script.demand('L14', `writes pause for ${ms} ms, not ${before.ms}`, ms <= before.ms + TICK_MS / 2)
          if (isQuick) outage.script.demand('L10', `a quorum of newer members takes ${ms} ms`, ms <= 2 * WORST_MS)
        })
  })
}

async function workAtRest(options: OutageOptions, forMs: number) {
  const { script } = await Outage.begin(options)
  await script.pass(TICK_MS)
  const counts = new Map<string, number>()
  const add = (what: string, count: number) => counts.set(what, (counts.get(what) ?? 0) + count)
  script.listen((peer, _input, effects) => {
    add(`steps of peer ${peer}`, 1)
    add(`messages of peer ${peer}`, effects.filter(({ kind }) => kind === 'send').length)
  })
  const { events } = script.time
  await script.pass(forMs)
  add('timers and other events of all processes', script.time.events - events)
  return { script, counts }
}

/** The time from the trouble of the leader to the next write. */
async function pauseBeside(older: readonly number[], voters: number, fault: Fault) {
  const undo = speakOlderProtocol(older as PeerId[])
  try {
    const own = (id: PeerId) => (older.includes(id) ? { probeTimeoutMs: 0 } : {})
    const outage = await Outage.begin({ seed: 1, voters, observers: 0, writers: 'none', own })
    const { script, leader } = outage
    const protocols = leader.host!.links.all.map(({ protocolHighest }) => protocolHighest)
    script.reached('the leader has an older link', protocols.includes(OLDER_PROTOCOL))
    const since = outage.now
    const end = fault(outage, leader)
    await script.soon('L14', 'another member leads', () => outage.elections.length > 0, ALL_TIMEOUTS_MS)
    // The sessions of the start may have been lost by then.
    const zk = await script.client(script.peers.find(member => member !== leader)!)
    await script.of(zk.set('/', ''))
    const ms = Math.round(outage.now - since)
    end()
    await outage.caughtUp(ALL_TIMEOUTS_MS)
    script.equal('L14', 'the elections', outage.elections.length, 1)
    return { ms, outage }
  } finally {
    undo()
  }
}
