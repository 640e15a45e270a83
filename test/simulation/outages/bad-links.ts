/** Links that work in one direction, are cut or flap, and followers that stall (L10, L12). */
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { type Bug, plays } from '../scripted/played.ts'
import { noPreVote, stalledPeerAccuses } from './detector-bugs.ts'
import { blocked, cut, frozen, onlyReceives, onlySends, type Rhythm, repeated } from './member-faults.ts'
import { ALL_TIMEOUTS_MS, Outage, type OutageOptions, TICK_MS } from './outage.ts'
import { WORST_MS } from './silent-leader.ts'
import { combined, describeSetting, type Size, seedsUpTo, settings } from './size.ts'

/** Troubles one follower, and returns the function that ends it. */
type OfFollower = (outage: Outage, follower: VirtualPeer) => () => void

const flapping = ({ random }: Outage): Rhythm => ({
  lastsMs: () => random.between(100, 2500),
  restsMs: () => random.between(50, 1500),
})

/** Each leaves the leader a quorum. */
const ofFollower: Readonly<Record<string, OfFollower>> = {
  'its link to the leader is cut': (outage, follower) => cut(outage, follower, [outage.leader], 'both'),
  'it does not hear the leader': (outage, follower) => cut(outage, follower, [outage.leader], 'in'),
  'the leader does not hear it': (outage, follower) => cut(outage, follower, [outage.leader], 'out'),
  'its links to the other followers are cut': (outage, follower) => cut(outage, follower, outage.followers, 'both'),
  'it only sends': onlySends,
  'it freezes again and again': (outage, follower) =>
    repeated(outage, () => frozen(outage, follower), flapping(outage)),
  'it blocks again and again': (outage, follower) =>
    repeated(outage, () => blocked(outage, follower), flapping(outage)),
  'its link to the leader is reset again and again': (outage, follower) => {
    const { script, leader } = outage
    const reset = () => {
      script.ensemble.network.reset(follower.id, leader.id, outage.random.pick([0, 1000]))
      return () => {}
    }
    return repeated(outage, reset, flapping(outage))
  },
}

const linkFlaps: OfFollower = (outage, follower) => {
  const { leader } = outage
  return repeated(outage, () => cut(outage, follower, [leader], 'both'), flapping(outage))
}

export function badLinks(size: Size): void {
  const lastingMs = Math.max(ALL_TIMEOUTS_MS, size.noiseMs / 5)

  describe('L10: the others settle on a leader that a quorum can reach, and stay there', () => {
    const oneWay = { 'only sends': onlySends, 'only receives': onlyReceives }
    for (const { name, variant, setting } of combined(size, oneWay))
      it(`when the leader ${name}: ${describeSetting(setting)}`, async () => {
        for (const seed of seedsUpTo(size.seeds)) {
          const outage = await Outage.begin({ seed, ...setting, writePauseMs: 1000 })
          const { script, leader } = outage
          const end = variant(outage, leader)
          await script.soon('L10', 'another member leads', () => outage.elections.length > 0, 2 * TICK_MS)
          const ms = await outage.msUntilWrites(leader)
          script.demand('L10', `a write takes ${ms} ms`, ms <= TICK_MS + WORST_MS)
          await script.pass(lastingMs)
          end()
          await outage.caughtUp(ALL_TIMEOUTS_MS)
          script.equal('L12', 'the elections', outage.elections.length, 1)
          await outage.loseNothing(outage.beside(leader))
        }
      })
  })

  describe('L12: the others keep their leader beside a follower', () => {
    const keeps = async (options: OutageOptions, fault: OfFollower, isLeftAlone = false): Promise<void> => {
      const outage = await Outage.begin({ writePauseMs: 500, ...options })
      const { script, random, followers } = outage
      const follower = outage.writers.find(({ member }) => followers.includes(member))?.member ?? random.pick(followers)
      const end = fault(outage, follower)
      await script.pass(lastingMs)
      end()
      await outage.caughtUp(ALL_TIMEOUTS_MS)
      script.equal('L12', 'the elections', outage.elections, [])
      const left = [...outage.left].filter(id => isLeftAlone || id !== follower.id)
      script.equal('L12', 'the members that have left their leader', left, [])
      await outage.loseNothing(isLeftAlone ? outage.applications : outage.beside(follower))
    }

    for (const { name, variant, setting } of combined(size, ofFollower))
      it(`when ${name}: ${describeSetting(setting)}`, async () => {
        for (const seed of seedsUpTo(size.seeds)) await keeps({ seed, ...setting }, variant)
      })

    // The follower stays, too. If both followers of three left in turn, the leader would lose its quorum.
    const story = (seed: number, setting: (typeof settings)[number]) => keeps({ seed, ...setting }, linkFlaps, true)
    for (const [index, setting] of (size.crossed ? settings : settings.slice(0, 2)).entries())
      playsSeeds(
        size,
        `when its link to the leader flaps: ${describeSetting(setting)}`,
        seed => story(seed, setting),
        index === 0 && noPreVote,
      )
  })

  describe('L12: a member that was stalled itself accuses no leader', () => {
    for (const setting of size.crossed ? settings : settings.slice(0, 2))
      playsSeeds(
        size,
        `when all members block, and the leader a little longer: ${describeSetting(setting)}`,
        async seed => {
          const outage = await Outage.begin({ seed, ...setting })
          const { script, random, leader, followers, observers } = outage
          for (const until = outage.now + lastingMs; outage.now < until; await script.pass(random.between(100, 1000))) {
            const wakeLeader = blocked(outage, leader)
            // Long enough for a probe to be outstanding.
            await script.pass(150)
            const wakes = [...followers, ...observers].map(member => blocked(outage, member))
            await script.pass(random.between(400, 3000))
            for (const wake of wakes) wake()
            await script.pass(50)
            wakeLeader()
          }
          script.equal('L12', 'the members that have left their leader', [...outage.left], [])
        },
        setting === settings[0] && stalledPeerAccuses,
      )
  })
}

function playsSeeds({ seeds }: Size, title: string, story: (seed: number) => Promise<void>, bug: Bug | false): void {
  const stories = async () => {
    for (const seed of seedsUpTo(seeds)) await story(seed)
  }
  plays(title, stories, ...(bug ? [bug] : []))
}
