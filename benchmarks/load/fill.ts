/** Creates many znodes of 100 bytes, a thousand below each parent. */
import { eventually } from '../ensembles/ensemble.ts'
import { create, NODE_EXISTS } from './requests.ts'
import { Session } from './session.ts'
import { valueAt } from './values.ts'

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

/** One session on each server fills one parent after another. An election ends its connection, but not the work. */
export async function fill({ hosts, from, to }: Fill): Promise<void> {
  const fillParent = async (session: Session, first: number): Promise<true> => {
    const calls = [ROOT, parentPath(first)].map(path => session.call(create(path, EMPTY), NODE_EXISTS))
    for (let index = first; index < Math.min(first + PER_PARENT, to); index++) {
      calls.push(session.call(create(filledPath(index), valueAt(100, index)), NODE_EXISTS))
    }
    await Promise.all(calls)
    return true
  }
  let next = from
  const lane = async (host: string): Promise<void> => {
    let session: Session | undefined
    while (next < to) {
      const first = next
      next += PER_PARENT
      await eventually(async () => {
        if (!session?.isOpen) session = await Session.open(host)
        return fillParent(session, first)
      })
    }
    await session?.close()
  }
  await Promise.all(hosts.map(lane))
}
