/** Mutants of a fleet, each with the row that it breaks and a seed that kills it. */
import { Client } from '../../../lib/client/client.ts'
import { MemberConfigSearch } from '../../../lib/fleet/join/member-config-search.ts'
import { Alarm } from '../../../lib/host/alarm.ts'
import { type HealthSample, type MemberHealth, MemberHealthTracker } from '../../../lib/host/members/member-health.ts'
import { EnsembleHealth } from '../../../lib/host/members/voter-safety.ts'
import { LocalPeer } from '../../../lib/host/running-peer.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { ZERO } from '../../../lib/model/zxid.ts'
import { replaceGetter, replaceMethod } from '../mutants/mutant.ts'

export interface FleetMutant {
  readonly name: string
  readonly row: string
  readonly seed: number
  readonly apply: () => () => void
}

function distortHealth(distort: (seen: Map<PeerId, MemberHealth>, look: HealthSample) => void): () => void {
  return replaceMethod(MemberHealthTracker.prototype, 'take', take => {
    return function (this: MemberHealthTracker, look) {
      const seen = new Map(take.call(this, look))
      distort(seen, look)
      return seen
    }
  })
}

export const fleetMutants: readonly FleetMutant[] = [
  {
    name: 'a newcomer that finds members founds an ensemble by itself',
    row: 'P1',
    seed: 1,
    apply: () =>
      replaceMethod(MemberConfigSearch.prototype, 'run', run => {
        return async function (this: MemberConfigSearch) {
          const found = await run.call(this)
          const own = found.memberConfig.list.members.find(({ id, standby }) => id === found.memberConfig.id && standby)
          if (own === undefined) return found
          const list = { version: ZERO, members: [{ ...own, role: 'participant' as const }] }
          return { ...found, memberConfig: { ...found.memberConfig, list } }
        }
      }),
  },
  {
    name: 'a write without an answer counts as done',
    row: 'P2',
    seed: 1,
    apply: () =>
      replaceMethod(Client.prototype, 'create', create => {
        return function (this: Client, path: string, value?: Uint8Array, options?: object) {
          const created = create.call(this, path, value, options)
          return path.startsWith('/write') ? created.catch(() => path) : created
        }
      }),
  },
  {
    name: 'autopilot confuses a dead standby with a voter',
    row: 'P3',
    seed: 6,
    apply: () =>
      distortHealth((seen, { members, learners }) => {
        const dead = members.find(({ id, standby }) => standby && (seen.get(id)!.awayMs ?? 0) > 2000)
        const well = members.find(({ id, standby }) => !standby && learners.some(({ peer }) => peer === id))
        if (dead === undefined || well === undefined) return
        seen.set(dead.id, seen.get(well.id)!)
        seen.set(well.id, { caughtUp: false, forMs: 60_000, awayMs: undefined })
      }),
  },
  {
    name: 'autopilot does not wait for replaceAfterMs',
    row: 'P4',
    seed: 1,
    apply: () =>
      distortHealth(seen => {
        for (const [id, { awayMs }] of seen)
          if (awayMs) seen.set(id, { caughtUp: false, forMs: 60_000, awayMs: 60_000 })
      }),
  },
  {
    name: 'a member leaves without waiting for its release',
    row: 'P5',
    seed: 1,
    apply: () => replaceMethod(LocalPeer.prototype, 'leaveGracefully', () => async () => undefined),
  },
  {
    name: 'no standby is ever ready',
    row: 'P6',
    seed: 1,
    apply: () => replaceGetter(EnsembleHealth.prototype, 'ready', () => () => []),
  },
  {
    name: 'the alarm of the core outlives its peer',
    row: 'R3',
    seed: 1,
    apply: () => replaceMethod(Alarm.prototype, 'cancel', () => () => undefined),
  },
]
