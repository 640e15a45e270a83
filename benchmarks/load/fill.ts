/** Creates many znodes of 100 bytes, a thousand below each parent. */
import { create, NODE_EXISTS } from './requests.js'
import { Session } from './session.js'

const ROOT = '/filled'
const PER_PARENT = 1000
const EMPTY = new Uint8Array(0)

export interface Fill {
  readonly kind: 'fill'
  readonly hosts: readonly string[]
  /** The index of the first, a multiple of a thousand. */
  readonly from: number
  readonly to: number
}

export const filledPath = (index: number): string => `${parentPath(index)}/${index}`
const parentPath = (index: number): string => `${ROOT}/${Math.floor(index / PER_PARENT)}`

/** One session on each server fills one parent after another. */
export async function fill({ hosts, from, to }: Fill): Promise<void> {
  const sessions = await Promise.all(hosts.map(host => Session.open(host)))
  const data = new Uint8Array(100).fill(120)
  await sessions[0]!.call(create(ROOT, EMPTY), NODE_EXISTS)
  let next = from
  const lane = async (session: Session): Promise<void> => {
    while (next < to) {
      const first = next
      next += PER_PARENT
      const calls = [session.call(create(parentPath(first), EMPTY), NODE_EXISTS)]
      for (let index = first; index < Math.min(next, to); index++) {
        calls.push(session.call(create(filledPath(index), data)))
      }
      await Promise.all(calls)
    }
  }
  await Promise.all(sessions.map(lane))
  await Promise.all(sessions.map(session => session.close()))
}
