/** The leader goes silent: how soon the others write again, and that they lose nothing (L10, L11). */
import type { PeerStatus } from '../../../lib/core/peer-status.ts'
import { Lock } from '../../../lib/recipes/index.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { Violation } from '../checkers/violation.ts'
import { plays } from '../scripted/played.ts'
import { restartsLengthenTheWait } from './detector-bugs.ts'
import { cutOff, type Fault, frozen, silences } from './member-faults.ts'
import { ALL_TIMEOUTS_MS, Outage, type OutageOptions, TICK_MS } from './outage.ts'
import { combined, describeSetting, type Size, seedsUpTo, settings } from './size.ts'

const MEDIAN_MS = 500
/** Up to one failover in seven takes longer than that, so the median of a few seeds may too. */
const MEDIAN_TRIALS_MIN = 21
export const WORST_MS = 1500
/** A link that was cut may have been closed, and its next dial may wait for its back-off. */
const RETURN_MS = 6000

export function silentLeader(size: Size): void {
  describe('L10: the others write again after 0.5 s in the median and 1.5 s at worst, and no call fails', () => {
    for (const { name, variant, setting } of combined(size, silences))
      it(`when the leader ${name}: ${describeSetting(setting)}`, async () => {
        const times: number[] = []
        for (const seed of seedsUpTo(Math.max(size.trials, MEDIAN_TRIALS_MIN))) {
          const outage = await Outage.begin({ seed, ...setting })
          const { leader } = outage
          variant(outage, leader)
          times.push(await outage.msUntilWrites(leader))
          await outage.loseNothing(outage.beside(leader))
        }
        demandTimes(times)
      })

    for (const setting of size.crossed ? settings : settings.slice(0, 1))
      it(`when ${size.freezes} leaders in a row freeze: ${describeSetting(setting)}`, async () => {
        const outage = await Outage.begin({ seed: 1, ...setting, writePauseMs: 150 })
        const { script, random } = outage
        const times: number[] = []
        while (times.length < size.freezes) {
          const { leader } = outage
          const wake = frozen(outage, leader)
          times.push(await outage.msUntilWrites(leader))
          // Leaders that return sooner lengthen the wait (L16).
          await script.pass(random.between(5000, 5400))
          wake()
          await outage.caughtUp(WORST_MS)
          await script.pass(random.between(100, 500))
        }
        demandTimes(times)
        // A member that has been frozen often hands over when it leads again (L13).
        script.equal('L12', 'the elections', outage.elections.length - outage.handovers, size.freezes)
        await outage.loseNothing(outage.applications)
      })

    plays(
      'when each frozen leader is killed, and restarts at once',
      async () => {
        const outage = await Outage.begin({ seed: 1, voters: 3, observers: 0, writers: 'none' })
        const { script } = outage
        const times: number[] = []
        while (times.length < size.freezes) {
          const zk = await script.client(outage.followers[0]!, { sessionTimeoutMs: 10_000 })
          const { leader, now } = outage
          frozen(outage, leader)
          await script.of(zk.set('/', `${now}`))
          times.push(outage.now - now)
          leader.crash(false)
          await script.of(leader.start())
          await outage.caughtUp(WORST_MS)
        }
        demandTimes(times)
      },
      restartsLengthenTheWait,
    )
  })

  describe('L10: an idle ensemble replaces a silent leader within 2 s, without any call', () => {
    const idle = settings.filter(({ writers }) => writers === 'none')
    for (const { name, variant, setting } of combined(size, silences, idle))
      it(`when the leader ${name}: ${describeSetting(setting)}`, async () => {
        for (const seed of seedsUpTo(size.trials)) {
          const outage = await Outage.begin({ seed, ...setting })
          variant(outage, outage.leader)
          await outage.script.soon('L10', 'another member leads', () => outage.elections.length > 0, TICK_MS)
        }
      })
  })

  describe('L10: the others write again within 3 s when the next leader freezes too', () => {
    const moments: Record<string, (status: PeerStatus) => boolean> = {
      'in the election': ({ role }) => role === 'looking',
      'in its discovery': ({ role, phase }) => role === 'leading' && phase === 'discovery',
      'in its synchronisation': ({ role, phase }) => role === 'leading' && phase === 'synchronization',
      'when it is established': ({ role, phase }) => role === 'leading' && phase === 'broadcast',
    }
    const ofFive = settings.filter(({ voters }) => voters === 5)
    for (const { name, variant, setting } of combined(size, moments, ofFive))
      it(`${name}: ${describeSetting(setting)}`, async () => {
        for (const seed of seedsUpTo(size.trials)) await freezesTwice({ seed, ...setting }, variant)
      })
  })

  describe('L11, L12: the others lose no session, lease, ephemeral or watch, and the return causes no election', () => {
    const roles = { leader: (of: Outage) => of.leader, 'other member': (of: Outage) => anyLearner(of) }
    for (const [role, victimOf] of Object.entries(roles))
      for (const { name, variant, setting } of combined(size, silences))
        it(`when one ${role} ${name}: ${describeSetting(setting)}`, async () => {
          for (const seed of seedsUpTo(size.seeds)) await goesAndReturns({ seed, ...setting }, victimOf, variant)
        })

    for (const [name, fault] of Object.entries({ 'is frozen': frozen, 'is cut off': cutOff }))
      it(`when the leader ${name}, with thread: true`, async () => {
        for (const seed of seedsUpTo(size.seeds))
          await goesAndReturns({ seed, ...settings[0]!, peer: { thread: true } }, roles.leader, fault)
      })
  })
}

function anyLearner({ random, followers, observers }: Outage): VirtualPeer {
  return random.pick(observers.length > 0 && random.withProbability(0.5) ? observers : followers)
}

function demandTimes(times: readonly number[]): void {
  const sorted = times.map(Math.round).sort((a, b) => a - b)
  const [median, worst] = [sorted[Math.floor(sorted.length / 2)]!, sorted.at(-1)!]
  if (median > MEDIAN_MS || worst > WORST_MS)
    throw new Violation('L10', `writes pause for ${median} ms in the median, and ${worst} ms at worst: ${sorted}`)
}

async function freezesTwice(options: OutageOptions, isMoment: (status: PeerStatus) => boolean): Promise<void> {
  const outage = await Outage.begin(options)
  const { script, leader, followers } = outage
  let next: VirtualPeer | undefined
  script.listen((id, _input, effects) => {
    // Among equal logs the largest id wins.
    const isCandidate = (status: PeerStatus) => status.role === 'leading' || id === followers.at(-1)!.id
    const reached = effects.some(
      each => each.kind === 'statusChanged' && isCandidate(each.status) && isMoment(each.status),
    )
    if (next !== undefined || !reached) return
    next = script.peer(id)
    // Its messages of this step are still sent.
    script.time.after(0, () => frozen(outage, next!))
  })
  const since = outage.now
  frozen(outage, leader)
  await script.until('the next leader freezes', () => next?.process?.paused === true)
  await outage.msUntilWrites(leader, next!)
  const ms = Math.round(outage.now - since)
  script.demand('L10', `seed ${options.seed}: writes pause for ${ms} ms`, ms <= 2 * WORST_MS)
  await outage.loseNothing(outage.beside(leader, next!))
}

/** The member stays away until its sessions have expired. Another application waits for its lock. */
async function goesAndReturns(
  options: OutageOptions,
  victimOf: (outage: Outage) => VirtualPeer,
  fault: Fault,
): Promise<void> {
  const outage = await Outage.begin({ ...options, holds: true, writePauseMs: 1000 })
  const { script } = outage
  const victim = victimOf(outage)
  const elections = victim === outage.leader ? 1 : 0
  const healthy = outage.beside(victim)
  const holder = outage.applications.find(({ member }) => member === victim)!
  const wasLost = new Lock(healthy[0]!.zk, holder.lockPath, { name: 'contender' })
    .acquire()
    .then(() => holder.lease!.signal.aborted)
  await script.pass(50)
  const end = fault(outage, victim)
  await script.pass(ALL_TIMEOUTS_MS)
  script.demand('K2', 'its lease is lost before another process gets it', await script.of(wasLost))
  await outage.loseNothing(healthy)
  end()
  await outage.caughtUp(RETURN_MS)
  await script.pass(2 * TICK_MS)
  script.equal('L12', 'the elections', outage.elections.length, elections)
  await outage.loseNothing(healthy)
}
