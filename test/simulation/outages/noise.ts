/** Trouble that all members have causes no election (L12). A leader that alone has it hands over (L13). */
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { plays } from '../scripted/played.ts'
import { noLengthening } from './detector-bugs.ts'
import { blocked, frozen, type Rhythm, repeated } from './member-faults.ts'
import { Outage } from './outage.ts'
import { WORST_MS } from './silent-leader.ts'
import { combined, describeSetting, type Size, seedsUpTo, settings } from './size.ts'

interface Noise {
  /** How each process pauses, independently of the others. */
  readonly pauses?: (random: SeededRandom) => Rhythm
  readonly delayMs?: (random: SeededRandom) => number
}

const pauses = (random: SeededRandom): Rhythm => ({
  lastsMs: () => random.pick([200, random.between(0, 200)]),
  restsMs: () => 5 + random.waiting(1000),
})

/** Ten runnable processes on two cores: each runs for a time slice, and then waits for those of four others. */
const load = (random: SeededRandom): Rhythm => ({
  lastsMs: () => Math.min(150, random.waiting(48)),
  restsMs: () => random.between(4, 20),
})

const distance = (random: SeededRandom): number => random.between(60, 100)

const noises: Readonly<Record<string, Noise>> = {
  'pauses of up to 200 ms': { pauses },
  'a load average of 10': { pauses: load },
  '80 ± 20 ms each way': { delayMs: distance },
  'all three': {
    delayMs: distance,
    pauses: random => ({
      lastsMs: () => (random.withProbability(0.06) ? pauses : load)(random).lastsMs(),
      restsMs: load(random).restsMs,
    }),
  },
}

const LOW_BYTES = 1000

/** Each begins in one member, and lasts. */
const handicaps: Readonly<Record<string, (outage: Outage, member: VirtualPeer) => void>> = {
  'blocks for 200 ms, twice a second': (outage, member) =>
    repeated(outage, () => blocked(outage, member), { lastsMs: () => 200, restsMs: () => 300 }),
  'blocks for 1 s in every 3 s': (outage, member) =>
    repeated(outage, () => blocked(outage, member), { lastsMs: () => 1000, restsMs: () => 2000 }),
  'has a low disk': (_, { disk }) => {
    disk.freeBytes = LOW_BYTES
  },
}
const HANDOVER_MS = 15_000

export function noise(size: Size): void {
  const minutes = size.noiseMs / 60_000

  describe(`L12: no member leaves its leader in ${minutes} min`, () => {
    const [busy, , , idle, busyFive] = settings
    for (const [name, { pauses, delayMs }] of Object.entries(noises))
      for (const setting of [busy!, idle!, ...(size.crossed && name === 'all three' ? [busyFive!] : [])])
        it(`with ${name}: ${describeSetting(setting)}`, async () => {
          const outage = await Outage.begin({ seed: 1, ...setting, writePauseMs: 500, ...(delayMs && { delayMs }) })
          const { script, random } = outage
          for (const member of pauses ? script.peers : [])
            repeated(outage, () => random.pick([frozen, blocked])(outage, member), pauses!(random))
          await script.pass(size.noiseMs)
          script.equal('L12', 'the members that have left their leader', [...outage.left], [])
          await outage.loseNothing(outage.applications)
        })
  })

  describe('L12: false suspicions lengthen the wait', () => {
    plays(
      'so pauses of up to 480 ms everywhere cause at most one election a minute',
      async () => {
        // The rate is that of all runs: a first minute can have two elections, before the wait has grown.
        const seeds = seedsUpTo(Math.ceil(8 / minutes))
        let elections = 0
        for (const seed of seeds) {
          const outage = await Outage.begin({ seed, ...settings[0]!, writePauseMs: 200 })
          const { script, random } = outage
          const rhythm = { lastsMs: () => random.between(400, 480), restsMs: () => random.between(1000, 2000) }
          for (const member of script.peers) repeated(outage, () => frozen(outage, member), rhythm)
          await script.pass(size.noiseMs)
          elections += outage.elections.length
          script.demand('L12', `${elections} elections in ${seed} runs`, elections <= seeds.length * minutes)
        }
      },
      noLengthening,
    )

    plays('so members that are suddenly 400 ms apart settle on a leader within 30 s', async () => {
      const outage = await Outage.begin({
        seed: 1,
        ...settings[0]!,
        writePauseMs: 1000,
        delayMs: random => random.between(0.9, 1.1),
        // The writers need sessions that outlast those 30 s.
        peer: { sessionTimeoutMinMs: 40_000 },
      })
      const { script } = outage
      script.ensemble.slowness = 400
      await script.pass(30_000)
      const { length } = outage.elections
      await script.pass(size.noiseMs)
      await outage.msUntilWrites()
      script.equal('L12', 'the later elections', outage.elections.slice(length), [])
    })
  })

  describe('L13: the others get a calmer leader within 15 s, and keep it', () => {
    for (const { name, variant, setting } of combined(size, handicaps))
      it(`when the leader ${name}: ${describeSetting(setting)}`, async () => {
        for (const seed of seedsUpTo(size.seeds)) {
          const outage = await Outage.begin({ seed, ...setting, writePauseMs: 500 })
          const { script, leader } = outage
          variant(outage, leader)
          await script.soon(
            'L13',
            'another member leads',
            () => outage.leader !== leader && outage.elections.length > 0,
            HANDOVER_MS,
          )
          await script.pass(size.noiseMs / 5)
          script.equal('L13', 'the elections', outage.elections.length, 1)
          const ms = await outage.msUntilWrites(leader)
          script.demand('L13', `a write takes ${ms} ms`, ms <= WORST_MS)
        }
      })
  })

  describe('L13: a leader stays when the others are no better off', () => {
    for (const name of ['blocks for 200 ms, twice a second', 'has a low disk'])
      it(`when each member ${name}`, async () => {
        const outage = await Outage.begin({ seed: 1, voters: 3, observers: 1, writers: 'none' })
        const { script } = outage
        for (const member of [outage.leader, ...outage.followers]) handicaps[name]!(outage, member)
        await script.pass(size.noiseMs)
        script.equal('L13', 'the elections', outage.elections, [])
      })
  })
}
