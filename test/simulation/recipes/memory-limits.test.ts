/**
 * `durable: false` counts exactly while instances join and stop, alone or at the same moment (K17).
 * The checker: the answers for a key must count 1, 2, 3 and so on, each once.
 */
import { expect } from 'chai'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import type { Client } from '../../../lib/index.ts'
import { RateLimiter } from '../../../lib/recipes/index.ts'
import { InstanceCalls } from '../../../lib/recipes/rate-limiter/memory/instance-calls.ts'
import { KeyCounts } from '../../../lib/recipes/rate-limiter/memory/key-counts.ts'
import { KeyHandover } from '../../../lib/recipes/rate-limiter/memory/key-handover.ts'
import { openEnsemble } from '../../../lib/testing/index.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { upTo } from '../../support/peers/observations.ts'
import { replaceMethod } from '../mutants/mutant.ts'

const { TEST_SEED = '1' } = process.env
const SEEDS = 12
const [KEYS, STEPS, LIMIT] = [40, 300, 1e6]
/** When many start at once, one may take over a second to join. By default it would then count alone. */
const OPTIONS = { durable: false, timeout: 10_000 }

interface Instance {
  readonly zk: Client
  readonly limiter: RateLimiter
  readonly hits: Promise<unknown>[]
}

/**
 * Resolves with the keys whose counts were wrong.
 * @param asStarted an instance hands over before it closes its session, as with `start()`
 */
async function inexactKeys(seed: number, asStarted = false): Promise<string[]> {
  const random = new SeededRandom(seed, 'limits in memory')
  await using ensemble = await openEnsemble(3, { seed, networkMs: 1 + random.below(5) })
  const counts = new Map(upTo(KEYS).map(key => [`${key}`, [] as number[]]))
  const spare = await Promise.all(upTo(40).map(() => ensemble.client(1 + random.below(3))))
  const instances: Instance[] = []
  const stops: Promise<unknown>[] = []
  const join = (zk: Client) => {
    if (asStarted) internalsOf(zk).started = {}
    const limiter = new RateLimiter(zk, '/limits/api', { limit: LIMIT, windowMs: 3_600_000, ...OPTIONS })
    instances.push({ zk, limiter, hits: [] })
  }
  // A service ends its own requests before it stops. The first instance stays, so that the keys have a place.
  const stop = (at: number) => {
    const [{ zk, hits }] = instances.splice(at, 1) as [Instance]
    const steps = asStarted ? internalsOf(zk).parts.steps(part => part.afterWork) : []
    stops.push(
      Promise.all(hits)
        .then(() => Promise.all(steps.map(step => step())))
        .then(() => zk.close()),
    )
  }
  const hit = ({ limiter, hits }: Instance, key: string) =>
    hits.push(limiter.take(key).then(({ remaining }) => counts.get(key)!.push(LIMIT - remaining)))

  join(spare.pop()!)
  await instances[0]!.limiter.peek()
  for (const _ of upTo(STEPS)) {
    for (let changes = random.below(25) === 0 ? 1 + random.below(3) : 0; changes > 0; changes--)
      if (random.below(6) < instances.length - 1) stop(1 + random.below(instances.length - 1))
      else if (spare.length > 0) join(spare.pop()!)
    for (const _ of upTo(4)) hit(instances[random.below(instances.length)]!, `${1 + random.below(KEYS)}`)
    await ensemble.advance(random.below(4))
  }
  await ensemble.run(Promise.all([...stops, ...instances.flatMap(({ hits }) => hits)]), 3000)
  return [...counts].flatMap(([key, seen]) => (seen.sort((a, b) => a - b).every((n, at) => n === at + 1) ? [] : key))
}

async function expectCaught(asStarted = false): Promise<void> {
  for (const seed of upTo(SEEDS)) if ((await inexactKeys(seed, asStarted)).length > 0) return
  expect.fail('no seed catches it')
}

describe('rate limits in memory', function () {
  this.timeout(120_000)
  const seeds = upTo(SEEDS).map(number => Number(TEST_SEED) + number - 1)

  for (const [tag, part] of [
    ['', seeds.slice(0, SEEDS / 3)],
    [', for further seeds @long', seeds.slice(SEEDS / 3)],
  ] as const)
    it(`K17: count exactly while instances join and stop${tag}`, async () => {
      for (const seed of part) expect(await inexactKeys(seed), `seed ${seed}`).to.deep.equal([])
    })

  describe('with a long handover', () => {
    let restore: () => void
    // Each message has one key, unless a question waits for it.
    beforeEach(() => {
      restore = replaceMethod(KeyCounts.prototype, 'moveOut', moveOut => {
        return function (this: KeyCounts, ...args: Parameters<KeyCounts['moveOut']>) {
          const bytes = moveOut.apply(this, args)
          return args[4] === undefined ? Number.POSITIVE_INFINITY : bytes
        }
      })
    })
    afterEach(() => restore())

    it('K17: count exactly', async () => {
      for (const seed of seeds.slice(0, SEEDS / 3))
        expect(await inexactKeys(seed, true), `seed ${seed}`).to.deep.equal([])
    })

    it('catch the mutant: a question goes on before its key has moved @mutant', async () => {
      const restoreFlush = replaceMethod(KeyHandover.prototype, 'flush', () => async () => undefined)
      await expectCaught(true).finally(restoreFlush)
    })
  })

  const mutants = {
    keys: 'an instance drops the keys that it should hand over',
    joined: 'an instance that joins does not ask for its keys',
    stopping: 'an instance hands over without announcing its stop',
  }
  for (const [omitted, name] of Object.entries(mutants))
    it(`catch the mutant: ${name} @mutant`, async () => {
      const restore = replaceMethod(InstanceCalls.prototype, 'call', call => {
        return function (this: InstanceCalls, id: string, name: string, value?: unknown) {
          return (name === omitted ? Promise.resolve(true) : call.call(this, id, name, value)) as never
        }
      })
      await expectCaught().finally(restore)
    })
})
