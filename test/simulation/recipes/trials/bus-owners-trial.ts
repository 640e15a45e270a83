/**
 * Instances of a bus that serve keys for a while, and send requests for them.
 * K16: a handler begins only while the ensemble has its lease, and the fences of a key never decrease. After a graceful
 * move it begins when the former owner's handlers have ended. A request is handled at most once, and as its outcome
 * says. Those of one caller for one key begin in the order of the calls, unless they fail. Some handlers send a request
 * themselves. When all faults are over, every key has an owner.
 */
import { text } from '../../../../lib/client/values/codec.ts'
import { handlingContext } from '../../../../lib/recipes/bus/handling.ts'
import { Bus, type Lease } from '../../../../lib/recipes/index.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Life } from '../life.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/bus'
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f']

interface Handling {
  readonly life: Life
  readonly key: string
  readonly lease: Lease
  readonly session: bigint
}

export const busOwnersTrial: MakeTrial = ({ chain, random, noting }) => {
  let requests = 0
  const handled = new Set<string>()
  const refused = new Set<string>()
  const fences = new Map<string, number>()
  const running = new Set<Handling>()
  const released = new Set<Lease>()
  /** The requests that have neither begun nor failed, in the order of the calls. */
  const waiting = new Map<string, { readonly caller: object; readonly key: string }>()
  const overtaken = new Set<string>()

  const handle = async (life: Life, bus: Bus<string>, key: string, request: string, lease: Lease): Promise<void> => {
    const what = `${life.name} handles ${request} for ${key} with fence ${lease.fence}`
    const znode = chain.now(lease.path)
    if (znode === undefined) throw new Violation('K16', `${what}, which the ensemble has taken from it`)
    if (lease.fence < (fences.get(key) ?? 0)) throw new Violation('K16', `${what}, after ${fences.get(key)}`)
    if (handled.has(request) || refused.has(request)) throw new Violation('K16', `${what} again, or after not-applied`)
    for (const other of running) {
      const isGraceful = !chain.closedSessions.has(other.session) && released.has(other.lease)
      if (other.key === key && other.lease !== lease && (isGraceful || chain.now(other.lease.path) !== undefined))
        throw new Violation('K16', `${what}, beside ${other.life.name} with ${other.lease.fence}`)
    }
    const caller = waiting.get(request)?.caller
    for (const [earlier, other] of waiting) {
      if (earlier === request) break
      if (other.caller === caller && other.key === key) overtaken.add(earlier)
    }
    waiting.delete(request)
    const handling = { life, key, lease, session: znode.owner }
    void lease.lost.then(loss => loss ?? released.add(lease))
    fences.set(key, lease.fence)
    handled.add(request)
    running.add(handling)
    await life.pause(random.waiting(random.pick([5, 5, 300])))
    if (life.goesOn && random.withProbability(0.1)) await send(life, bus, random.pick(KEYS), 2000, handling)
    running.delete(handling)
  }

  const serve = (life: Life, bus: Bus<string>) =>
    life.call('serve', () =>
      bus.serve('rooms', async (key, request, lease) => {
        await noting(() => handle(life, bus, key, request, lease))
        return request
      }),
    )

  /** Resolves with whether it was answered. */
  const send = async (
    life: Life,
    bus: Bus<string>,
    key: string,
    timeout: number,
    caller: object = bus,
  ): Promise<boolean> => {
    const value = `request ${++requests}`
    waiting.set(value, { caller, key })
    const answer = await life.call(
      'request',
      () => bus.request('rooms', key, value, { timeout }),
      ['OPERATION_TIMEOUT', 'CONNECTION_LOSS'],
      ({ outcome }) => outcome === 'unknown' || refused.add(value),
    )
    waiting.delete(value)
    if (answer !== undefined && overtaken.has(value)) throw new Violation('K16', `${value} began after a later one`)
    if (answer === undefined ? refused.has(value) && handled.has(value) : answer !== value || !handled.has(value))
      throw new Violation('K16', `${life.name} is misinformed about ${value}`)
    return answer !== undefined
  }

  return {
    async work(life) {
      while (life.goesOn) {
        const bus = await life.call('open', () => Bus.open(life.zk.withCodec(text), PATH, { name: life.name }))
        if (bus === undefined) return
        const serves = random.withProbability(0.6)
        if (serves) await serve(life, bus)
        const calls: Promise<unknown>[] = []
        for (let left = random.pick([30, 300]); left > 0 && life.goesOn; left--) {
          const key = random.pick(KEYS)
          for (let count = random.pick([1, 1, 2]); count > 0; count--)
            calls.push(noting(async () => void (await send(life, bus, key, random.pick([100, 2000])))))
          await life.pause(random.waiting(40))
        }
        // Its caller waits for ever unless the key gets an owner (K5).
        if (serves && !life.goesOn)
          for (const key of KEYS) while (life.lives && !(await send(life, bus, key, 2000))) await life.pause(50)
        await life.call('close', () => bus.close())
        await Promise.all(calls)
      }
    },
    // The handlers of a killed process never end, and their context would slow all later runs.
    end: async () => handlingContext.disable(),
  }
}
