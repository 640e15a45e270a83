/** Situations for the tests of autopilot's decision, and what a step makes of them. */
import type { Step } from '../../../../lib/host/members/decide.ts'
import type { Situation } from '../../../../lib/host/members/voter-safety.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import type { Member } from '../../../../lib/model/members/ensemble-config.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'

export const states = {
  up: { caughtUp: true, forMs: 2000, awayMs: undefined },
  arrived: { caughtUp: true, forMs: 1999, awayMs: undefined },
  missed: { caughtUp: false, forMs: 0, awayMs: 0 },
  down: { caughtUp: false, forMs: 59_999, awayMs: 59_999 },
  gone: { caughtUp: false, forMs: 60_000, awayMs: 60_000 },
  lagging: { caughtUp: false, forMs: 60_000, awayMs: undefined },
} as const

export type State = keyof typeof states
export type Sketch = Omit<Member, 'id' | 'address'> & { readonly state: State }

const sketcher =
  (kind: Omit<Sketch, 'state'>) =>
  (state: State = 'up', more: Partial<Member> = {}): Sketch => ({ ...kind, ...more, state })
export const voter = sketcher({ role: 'participant' })
export const observer = sketcher({ role: 'observer' })
export const standby = sketcher({ role: 'observer', standby: true })

/** The members get the ids 1, 2, …, and the first leads. */
export function situationOf(voters: 1 | 3 | 5 | 7, sketches: readonly Sketch[]): Situation {
  const members = sketches.map(({ state: _, ...member }, index) => {
    return { ...member, id: (index + 1) as PeerId, address: `memory://${index + 1}` }
  })
  return {
    list: { version: ZERO, members },
    leader: 1 as PeerId,
    ledMs: states[sketches[0]!.state].forMs,
    health: new Map(members.map(({ id }) => [id, states[sketches[id - 1]!.state]])),
    options: { voters, replaceAfterMs: 60_000, promoteAfterMs: 2000 },
  }
}

export function votersIn({ list }: Situation): Member[] {
  return list.members.filter(({ role, weight }) => role === 'participant' && weight !== 0)
}

export function after(situation: Situation, { change: { join, leave } }: Step): Situation {
  const members = situation.list.members
    .filter(({ id }) => !leave.includes(id))
    .map(member => join.find(({ id }) => id === member.id) ?? member)
  const next = { ...situation, list: { ...situation.list, members } }
  if (!leave.includes(situation.leader)) return next
  return { ...next, leader: votersIn(next).find(({ id }) => situation.health.get(id)!.caughtUp)!.id }
}
