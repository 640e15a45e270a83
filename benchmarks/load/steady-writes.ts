/** Writes without a pause for some time, whatever happens to the servers: a lost connection is opened again. */
import { monotonicMs } from '../machine.ts'
import { create, NODE_EXISTS, set } from './requests.ts'
import { Session } from './session.ts'

const PATH = '/steady'
const LANES = 32
const AGAIN_AFTER_MS = 5

export interface SteadyWrites {
  readonly kind: 'steadyWrites'
  readonly hosts: readonly string[]
  readonly ms: number
}

/** The time of each acknowledgement, in ms of the monotonic clock. */
export async function steadyWrites({ hosts, ms }: SteadyWrites): Promise<readonly number[]> {
  const until = monotonicMs() + ms
  const acknowledged: number[] = []
  const lane = async (host: string): Promise<void> => {
    while (monotonicMs() < until) {
      let session: Session | undefined
      try {
        session = await Session.open(host)
        await session.call(create(PATH, new Uint8Array(0)), NODE_EXISTS)
        while (monotonicMs() < until) {
          await session.call(set(PATH, new Uint8Array(100)))
          acknowledged.push(monotonicMs())
        }
      } catch {
        await new Promise(resolve => setTimeout(resolve, AGAIN_AFTER_MS))
      }
      session?.destroy()
    }
  }
  await Promise.all(Array.from({ length: LANES }, (_, at) => lane(hosts[at % hosts.length]!)))
  return acknowledged
}
