/**
 * Callers that take tokens of a limiter with `durable: false`.
 * K17: each call gets a decision, whatever fails. When all faults are over, all instances count a key together again.
 */
import { RateLimiter } from '../../../../lib/recipes/index.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Life } from '../life.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/limit'
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f']
const LIMIT = 1000
/** For the instances to link again. */
const RECOVERY_MS = 8000

export const memoryLimiterTrial: MakeTrial = ({ random, now }) => {
  /** How many calls for the key of each second of the recovery have been answered. */
  const answered = new Map<string, number>()
  const lives = new Set<Life>()

  /** Resolves with the count of the key, and with undefined if the client has ended. */
  const take = async (life: Life, limiter: RateLimiter, key: string): Promise<number | undefined> => {
    const decision = await life.call('take', () => limiter.take(key))
    if (decision?.degraded) throw new Violation('K17', `${life.name} gets no decision for ${key}`)
    return decision && LIMIT - decision.remaining
  }

  return {
    async work(life) {
      lives.add(life)
      const limiter = new RateLimiter(life.zk, PATH, { limit: LIMIT, windowMs: 600_000, durable: false })
      while (life.goesOn) {
        await life.pause(random.waiting(40))
        await Promise.all(Array.from({ length: 1 + random.below(3) }, () => take(life, limiter, random.pick(KEYS))))
      }
      await life.pause(RECOVERY_MS)
      for (let left = 12; left > 0 && life.lives; left--) {
        const key = `second ${Math.floor(now() / 1000)}`
        const before = answered.get(key) ?? 0
        const count = await take(life, limiter, key)
        if (count === undefined) return
        if (count <= before) throw new Violation('K17', `${life.name} counts ${count} after ${before} hits of ${key}`)
        answered.set(key, (answered.get(key) ?? 0) + 1)
        await life.pause(random.waiting(200))
      }
    },
    // The bus of a limiter ends only with its client, and then hands over.
    end: () =>
      Promise.all([...lives].filter(life => life.lives).map(life => life.zk.close().then(() => life.pause(1500)))),
  }
}
