/**
 * Callers that join a group, change their member data, leave, and join again.
 * K8: when all faults are over, the members are those that have joined and not left, and every client sees them so.
 */
import { Group, type Membership } from '../../../../lib/recipes/index.ts'
import type { Life } from '../life.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/group'

interface Member {
  readonly life: Life
  readonly membership: Membership<number>
  data: number
}

export const groupTrial: MakeTrial = world => {
  const { chain, random } = world
  const members = new Map<string, Member>()
  const callers = new Map<Life, number>()
  /** What each client has seen last, and how it unsubscribes. */
  const seen = new Map<Life, { list: string; readonly stop: () => void }>()

  /** The first caller of a client watches the group. */
  const look = (life: Life, group: Group<number>): void => {
    const list$ = group.members$.subscribe({
      next: all => {
        seen.get(life)!.list = listOf(all.map(({ name, data }) => [name, data]))
      },
      error: () => seen.delete(life),
      complete: () => seen.delete(life),
    })
    seen.set(life, { list: '', stop: () => list$.unsubscribe() })
  }

  return {
    async work(life) {
      const caller = callers.get(life) ?? 0
      callers.set(life, caller + 1)
      const group = new Group<number>(life.zk, PATH)
      if (caller === 0) look(life, group)
      const name = `${life.name}-${caller}`
      while (life.goesOn) {
        await life.pause(random.waiting(100))
        const member = members.get(name)
        if (member?.life !== life) {
          const data = random.below(100)
          const membership = await life.wait(
            'join',
            limits => group.join({ name, data }, limits),
            () => !life.goesOn,
          )
          if (membership !== undefined) members.set(name, { life, membership, data })
        } else if (random.withProbability(0.5)) {
          member.data += 1
          await life.call('update', () => member.membership.update({ data: member.data }))
        } else {
          members.delete(name)
          await life.call('leave', () => member.membership.leave())
        }
      }
    },
    unsettled() {
      const alive = [...members].filter(([, { life }]) => life.lives)
      const expected = listOf(alive.map(([name, { data }]) => [name, data]))
      const names = chain.now(PATH)?.children ?? []
      const actual = listOf(names.map(name => [name, JSON.parse(chain.now(`${PATH}/${name}`)!.value).data]))
      if (actual !== expected) return { row: 'K8', what: `the members are ${actual}, and should be ${expected}` }
      const wrong = [...seen].find(([life, { list }]) => life.lives && list !== expected)
      return wrong && { row: 'K8', what: `${wrong[0].name} sees ${wrong[1].list}, and should see ${expected}` }
    },
    async end() {
      for (const { stop } of seen.values()) stop()
      const alive = [...members.values()].filter(({ life }) => life.lives)
      await Promise.all(alive.map(({ life, membership }) => life.call('leave', () => membership.leave())))
    },
  }
}

function listOf(members: readonly (readonly [string, unknown])[]): string {
  const texts = members.map(([name, data]) => `${name}: ${data}`)
  return `[${texts.sort().join(', ')}]`
}
