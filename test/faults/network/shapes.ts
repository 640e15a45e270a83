/**
 * The five shapes of a partition, as the directions in which nothing passes.
 * Pure functions: the members, the leader and the random numbers are arguments.
 */
import type { FaultRandom } from '../fault-random.ts'
import type { Direction } from '../harness/network.ts'

export const shapes = ['leader isolated', 'minority', 'one way', 'bridge node', 'no majority'] as const
export type Shape = (typeof shapes)[number]

export interface Partition {
  readonly shape: Shape
  readonly cut: readonly Direction[]
  /** The members that must continue to serve. They are a majority and can reach each other. Empty if there is none. */
  readonly serving: readonly number[]
  readonly what: string
}

export function partition(shape: Shape, members: readonly number[], leader: number, random: FaultRandom): Partition {
  const others = shuffled(
    members.filter(each => each !== leader),
    random,
  )
  switch (shape) {
    case 'leader isolated':
      return { shape, cut: between([[leader], others]), serving: others, what: `leader ${leader} alone` }
    case 'minority': {
      // The leader may be on either side. It is alone only if the minority has one member.
      const small = Math.floor((members.length - 1) / 2)
      const withLeader = small > 1 && random.withProbability(0.5)
      const minority = withLeader ? [leader, ...others.slice(0, small - 1)] : others.slice(0, small)
      const majority = members.filter(each => !minority.includes(each))
      return { shape, cut: between([minority, majority]), serving: majority, what: sides([minority, majority]) }
    }
    case 'one way': {
      // Either the messages from the leader are lost, or those to it. This affects all other members, or one.
      const deaf = random.withProbability(0.5)
      const whom = random.withProbability(0.5) ? others : others.slice(0, 1)
      const cut = whom.map((other): Direction => (deaf ? [other, leader] : [leader, other]))
      const what = deaf
        ? `leader ${leader} does not hear ${whom.join(', ')}`
        : `${whom.join(', ')} do not hear leader ${leader}`
      return { shape, cut, serving: whom === others ? others : members.filter(each => !whom.includes(each)), what }
    }
    case 'bridge node': {
      const bridge = random.withProbability(0.5) ? leader : others.at(-1)!
      const rest = shuffled(
        members.filter(each => each !== bridge),
        random,
      )
      const half = Math.ceil(rest.length / 2)
      const parts = [rest.slice(0, half), rest.slice(half)]
      const serving = leader === bridge ? members : [bridge, ...parts.find(part => part.includes(leader))!]
      return { shape, cut: between(parts), serving, what: `${sides(parts)}, and ${bridge} hears both` }
    }
    case 'no majority': {
      const parts =
        members.length === 3 ? members.map(each => [each]) : [[leader, others[0]!], others.slice(1, 3), others.slice(3)]
      return { shape, cut: between(parts), serving: [], what: sides(parts) }
    }
  }
}

/** Both directions between every two members in different parts. */
function between(parts: readonly (readonly number[])[]): Direction[] {
  return parts.flatMap((part, index) =>
    part.flatMap(from =>
      parts.flatMap((other, otherIndex) => (otherIndex === index ? [] : other.map((to): Direction => [from, to]))),
    ),
  )
}

function sides(parts: readonly (readonly number[])[]): string {
  return parts.map(part => part.join(',')).join(' | ')
}

function shuffled<T>(items: readonly T[], random: FaultRandom): T[] {
  return items
    .map(item => ({ item, at: random.fraction() }))
    .sort((a, b) => a.at - b.at)
    .map(({ item }) => item)
}
