/**
 * Callers that take more tokens than a rate limiter has, of a few keys.
 * K12: the calls that end within one window get at most the limit. The window is one of the world's time. Once a wall
 * clock has stepped, it must also be one of the ensemble's time.
 */
import { RateLimiter } from '../../../../lib/recipes/index.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Life } from '../life.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/limit'
const TOKENS = `${PATH}/tokens`
const KEYS = ['busy', 'busy', 'busy', 'busy', 'other', 'rare']

interface Grant {
  readonly grantedAt: number
  /** A time that the ensemble had reached before the write that took these tokens. */
  readonly stampBefore: number
  readonly cost: number
}

export const rateLimiterTrial: MakeTrial = ({ chain, random, now, clocksAgree }) => {
  const limit = random.pick([4, 40, 200])
  const windowMs = random.pick([300, 1000])
  const grants = new Map<string, Grant[]>()
  /** The ensemble's time at each write. */
  const stamps: { readonly atMs: number; readonly time: number }[] = []
  const stampAt = (ms: number): number => stamps.findLast(({ atMs }) => atMs <= ms)?.time ?? Number.NEGATIVE_INFINITY

  const take = async (life: Life, limiter: RateLimiter, key: string): Promise<void> => {
    const cost = random.withProbability(0.2) ? 1 + random.below(4) : 1
    const stampBefore = stampAt(now() - windowMs / 10)
    const decision = random.withProbability(0.03)
      ? await life.wait(
          'acquire',
          limits => limiter.acquire(key, { ...limits, cost }),
          () => !life.goesOn,
        )
      : await life.call('take', () => limiter.take(key, { cost }))
    if (decision?.allowed !== true) return
    const recent = [...(grants.get(key) ?? []), { grantedAt: now(), stampBefore, cost }].filter(
      grant => now() - grant.grantedAt < windowMs,
    )
    grants.set(key, recent)
    const stamp = stampAt(now())
    const counted = recent.filter(grant => clocksAgree() || stamp - grant.stampBefore < windowMs)
    const tokens = counted.reduce((sum, grant) => sum + grant.cost, 0)
    if (tokens > limit)
      throw new Violation('K12', `${life.name} gets token ${tokens} of ${key} in ${windowMs} ms; the limit is ${limit}`)
  }

  return {
    async work(life) {
      const limiter = new RateLimiter(life.zk, PATH, { limit, windowMs, timeout: 500 })
      while (life.goesOn) {
        await life.pause(random.withProbability(0.03) ? random.between(0, 2 * windowMs) : random.waiting(15))
        const key = random.pick(KEYS)
        await Promise.all(Array.from({ length: 1 + random.below(6) }, () => take(life, limiter, key)))
      }
    },
    committed({ changes, atMs }) {
      for (const { type, path } of changes)
        if (type !== 'deleted' && path.startsWith(TOKENS)) stamps.push({ atMs, time: chain.now(path)!.stat.mtime })
    },
    unsettled() {
      const keys = (chain.now(TOKENS)?.children ?? []).flatMap(name => chain.now(`${TOKENS}/${name}`)?.children ?? [])
      return keys.length === 0 ? undefined : { row: 'K6', what: `${keys} is left in ${TOKENS}` }
    },
  }
}
