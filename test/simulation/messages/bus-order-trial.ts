/**
 * Instances of a bus that create or read a znode, and then name it in a request, an answer or a broadcast.
 * C33: a receiver whose mirror is live finds that znode, in the mirror and by a plain read. Only an answer or
 * a broadcast may come sooner, and only to a receiver that has been behind for a second.
 * C34: a request is handled at most once, and never after its caller has got `not-applied`.
 */
import type { Mirror } from '../../../lib/client/mirror/mirror.ts'
import { type Codec, json } from '../../../lib/client/values/codec.ts'
import { handlingContext } from '../../../lib/recipes/bus/handling.ts'
import { Bus } from '../../../lib/recipes/index.ts'
import { Violation } from '../checkers/violation.ts'
import type { Life } from '../recipes/life.ts'
import type { MakeTrial } from '../recipes/trials/trial.ts'

const [PATH, TOKENS] = ['/recipes/bus-order', '/tokens']
const CODES = ['CONNECTION_LOSS', 'SESSION_EXPIRED', 'SESSION_MOVED', 'NO_NODE', 'OPERATION_TIMEOUT']
/** A second on a clock that drifts. */
const LATE_MS = 990

/** A znode, and whether the sender has seen it. */
interface Claim {
  readonly id: number
  readonly name: string
  readonly isSeen: boolean
  readonly how: string
}

interface Instance {
  readonly life: Life
  readonly mirror: Mirror<Uint8Array>
}

export const busOrderTrial: MakeTrial = ({ random, noting, now }) => {
  const commits: { readonly zxid: bigint; readonly at: number }[] = []
  const names: string[] = []
  const [handled, refused] = [new Set<number>(), new Set<number>()]
  let claims = 0

  const claim = async ({ life, mirror }: Instance): Promise<Claim> => {
    const [id, { zk }] = [++claims, life]
    const how = names.length === 0 ? 'written' : random.pick(['written', 'read', 'mirrored'])
    if (how === 'written') names.push(`${id}`)
    const name = names.at(-1)!
    const path = `${TOKENS}/${name}`
    const see = async (): Promise<boolean> => {
      if (how === 'read') return (await zk.exists(path)) !== undefined
      if (how === 'written') return zk.create(path, undefined, { parents: true }).then(() => true)
      // Soon after a change, the mirror is ahead of all replies.
      for (let tries = 20; tries > 0 && life.lives && !mirror.has(name); tries--) await life.pause(0.2)
      return life.lives && mirror.has(name)
    }
    return { id, name, how, isSeen: (await life.call(how, see, CODES)) === true }
  }

  const isLongBehind = ({ mirror }: Instance): boolean => {
    const { zxid } = mirror.snapshot()
    return now() - (commits.find(commit => commit.zxid > zxid)?.at ?? now()) >= LATE_MS
  }

  const check = async (instance: Instance, what: string, { name, isSeen, how }: Claim): Promise<void> => {
    const { life, mirror } = instance
    if (!life.lives || !isSeen || mirror.state !== 'live') return
    if (what !== 'a request' && isLongBehind(instance)) return
    const lacks = (where: string) =>
      new Violation('C33', `${life.name} gets ${what}, and ${where} lacks ${name}, ${how}`)
    if (!mirror.has(name)) throw lacks('its mirror')
    const read = async () => (await life.zk.exists(`${TOKENS}/${name}`)) !== undefined
    if ((await life.call('exists', read, CODES)) === false) throw lacks('a read')
  }

  const handle = async (instance: Instance, request: Claim): Promise<Claim> => {
    const checked = noting(async () => {
      if (handled.has(request.id) || refused.has(request.id))
        throw new Violation('C34', `${instance.life.name} handles ${request.id} again, or after not-applied`)
      handled.add(request.id)
      await check(instance, 'a request', request)
    })
    return checked.then(() => claim(instance))
  }

  const request = async (instance: Instance, bus: Bus<Claim>, sent: Claim): Promise<void> => {
    const answer = await instance.life.call(
      'request',
      () => bus.request('claims', `${sent.id}`, sent, { timeout: 3000 }),
      CODES,
      ({ outcome }) => outcome === 'unknown' || refused.add(sent.id),
    )
    if (refused.has(sent.id) && handled.has(sent.id)) throw new Violation('C34', `${sent.id} is handled and refused`)
    if (answer !== undefined) await check(instance, 'an answer', answer)
  }

  const takePart = async (instance: Instance, bus: Bus<Claim>): Promise<void> => {
    const { life } = instance
    bus.messages$('claims').subscribe({
      next: record => record.type === 'message' && noting(() => check(instance, 'a broadcast', record.value)),
      error: error => noting(() => life.call('messages$', () => Promise.reject(error))),
    })
    await life.call('serve', () => bus.serve('claims', (_key, sent) => handle(instance, sent)))
    const calls: Promise<unknown>[] = []
    for (let left = random.pick([30, 300]); left > 0 && life.goesOn; left--) {
      const sent = await claim(instance)
      if (random.withProbability(0.5)) await life.call('publish', () => bus.publish('claims', sent))
      else calls.push(noting(() => request(instance, bus, sent)))
      await life.pause(random.waiting(60))
    }
    await life.call('close', () => bus.close())
    await Promise.all(calls)
  }

  return {
    async work(life) {
      const mirror = await life.call('mirror', () => life.zk.mirror(TOKENS, { wait: false }), CODES)
      if (mirror === undefined) return
      while (life.goesOn) {
        const zk = life.zk.withCodec(json as Codec<Claim>)
        const bus = await life.call('open', () => Bus.open(zk, PATH, { name: life.name }))
        if (bus !== undefined) await takePart({ life, mirror }, bus)
        else break
      }
      await mirror.close()
    },
    committed: ({ zxid }) => void commits.push({ zxid, at: now() }),
    // The handlers of a killed process never end, and their context would slow all later runs.
    end: async () => handlingContext.disable(),
  }
}
