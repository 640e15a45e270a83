/** Random runs with wrong clocks, and the mutants of their checker. */
import { Links } from '../../../lib/host/links/links.ts'
import { MajorityClock } from '../../../lib/host/members/majority-clock.ts'
import { replaceGetter, replaceMethod } from '../mutants/mutant.ts'
import { type Bug, plays } from '../scripted/played.ts'
import { type LAYOUTS, wrongClockRun } from './wrong-clock.ts'

const trustsLeader: Bug = {
  name: "txns have the time of the leader's machine",
  rows: ['C32'],
  apply: () =>
    replaceMethod(MajorityClock.prototype, 'now', now => {
      return function (this: MajorityClock, monotonic) {
        const { wall, correctionMs = 0 } = now.call(this, monotonic)
        return { monotonic, wall: wall - correctionMs }
      }
    }),
}

const countsNoClock: Bug = {
  name: 'each member trusts its own clock',
  rows: ['C32'],
  apply: () => replaceMethod(MajorityClock.prototype, 'received', () => () => undefined),
}

const changeLocations = (change: (all: Links['locations'], links: Links) => Links['locations']) =>
  replaceGetter(Links.prototype, 'locations', locations => {
    return function () {
      return change(locations.call(this) as Links['locations'], this)
    }
  })

const countsMembers: Bug = {
  name: 'members at one host count as several clocks',
  rows: ['C32'],
  apply: () => changeLocations(all => all.map(each => ({ ...each, address: undefined }))),
}

const countsFirstLinks: Bug = {
  name: 'most of the linked clocks are a majority',
  rows: ['C32'],
  apply: () => changeLocations((all, links) => all.filter(({ id }) => links.neighbours.stateOf(id)?.connected ?? true)),
}

async function seeds(first: number, last: number, layout: keyof typeof LAYOUTS = 'one wrong member'): Promise<void> {
  for (let seed = first; seed <= last; seed++)
    await wrongClockRun(seed, layout).catch((error: Error) => {
      error.message += ` (seed ${seed})`
      throw error
    })
}

describe('simulation of a member with a wrong clock', function () {
  this.timeout(600_000)

  plays('C32: no entry ends over 30 s early or late, for seed 1', () => seeds(1, 1))
  plays('C32: the same for seeds 2 to 40 @long', () => seeds(2, 40), trustsLeader, countsNoClock)
  for (const [layout, bug] of [
    ['most members on the wrong machine', countsMembers],
    ['two wrong machines of five', countsFirstLinks],
  ] as const) {
    plays(`C32: the same with ${layout}, for seed 1`, () => seeds(1, 1, layout))
    plays(`C32: the same with ${layout}, for seeds 2 to 20 @long`, () => seeds(2, 20, layout), bug)
  }
})
