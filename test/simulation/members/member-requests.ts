/**
 * The changes that operators request. They do not wait for each other, so requests overlap and are based on old lists.
 * Some changes are impossible and must be refused. When the faults have ended, operators request an empty change.
 */
import type { Member } from '../../../lib/model/members/ensemble-config.ts'
import type { MemberChange } from '../../../lib/model/members/member-list.ts'
import type { Request } from '../../../lib/model/messages/request.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { memberOf } from '../world/member-lists.ts'
import type { World } from '../world/world.ts'

export const changeKinds = [
  'add',
  'remove',
  'removeLeader',
  'replace',
  'disjoint',
  'alone',
  'all',
  'role',
  'weights',
  'groups',
  'address',
] as const
export type ChangeKind = (typeof changeKinds)[number]

export class MemberRequests {
  readonly #world: World
  readonly #random: SeededRandom
  readonly #kinds: readonly ChangeKind[]
  readonly #untilMs: number

  constructor(world: World, random: SeededRandom, kinds: readonly ChangeKind[], untilMs: number) {
    this.#world = world
    this.#random = random
    this.#kinds = kinds
    this.#untilMs = untilMs
  }

  next(): Request {
    const { now, lists } = this.#world
    const random = this.#random
    if (now >= this.#untilMs) return random.withProbability(0.2) ? { kind: 'reconfig', change: {} } : { kind: 'ping' }
    const change = this.#change(random.pick(this.#kinds))
    return {
      kind: 'reconfig',
      change: random.withProbability(0.2) ? { version: lists.present.version, ...change } : change,
    }
  }

  #change(kind: ChangeKind): MemberChange {
    const { lists, livePeers, peers } = this.#world
    const random = this.#random
    const { members } = lists.present
    const one = random.pick(members)
    const machines = (random.withProbability(0.7) ? livePeers : [...peers.values()]).map(({ id }) => memberOf(id))
    const others = machines.filter(({ id }) => !members.some(each => each.id === id))
    const group = members.find(each => each.group !== undefined)?.group
    const voting = (member: Member): Member => (group === undefined ? member : { ...member, group })
    const joining = () => this.#some(others).map(each => (random.withProbability(0.7) ? voting(each) : observing(each)))
    const leaving = () => this.#some(members).map(({ id }) => id)
    switch (kind) {
      case 'add':
        return { join: joining() }
      case 'remove':
        return { leave: leaving() }
      case 'removeLeader':
        return { leave: livePeers.filter(({ core }) => core!.status.role === 'leading').map(({ id }) => id) }
      case 'replace':
        return { join: joining(), leave: leaving() }
      case 'disjoint':
        return { members: machines.filter(({ id }) => !lists.voters.includes(id)) }
      case 'alone':
        return { members: [memberOf(one.id)] }
      case 'all':
        return { members: machines }
      case 'role':
        return { join: [one.role === 'observer' ? voting(memberOf(one.id)) : observing(one)] }
      case 'weights':
        return { members: members.map(({ id }) => ({ ...memberOf(id), weight: random.below(4) })) }
      case 'groups':
        return { members: members.map(({ id }) => ({ ...memberOf(id), group: 1 + random.below(3) })) }
      case 'address':
        return { join: [{ ...one, address: `memory://${one.id}-${random.below(1000)}` }] }
    }
  }

  /** At least one, if there is any. */
  #some(members: readonly Member[]): Member[] {
    const sure = this.#random.below(members.length)
    return members.filter((_, index) => index === sure || this.#random.withProbability(0.2))
  }
}

function observing({ id }: Member): Member {
  return memberOf(id, 'observer')
}
