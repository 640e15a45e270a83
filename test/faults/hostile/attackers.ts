/**
 * Runs all misbehaving connections in one process with a low priority. In production they come from other machines, and
 * cost the server only the work that they cause. They use many addresses of 127.0.0.0/8, so that the limits for each
 * address do not stop them.
 * The process reports the count at each ten thousand connections.
 */
import { setPriority } from 'node:os'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { plan, report, takeOrders } from '../harness/parent.mjs'
import { type Attack, Attacker, attacks } from './attacks.ts'

const AT_ONCE = 48
const STEP = 10_000
const { port, seed, niceness } = plan as { port: number; seed: number; niceness: number }
const byKind = new Map<string, number>()
let next = 0

async function attack(until: number): Promise<void> {
  while (next < until) {
    const number = next++
    const random = new SeededRandom(seed + number, 'hostile')
    const kind = drawn(random)
    byKind.set(kind.name, (byKind.get(kind.name) ?? 0) + 1)
    await kind.run(new Attacker(port, `127.0.${1 + (number % 50)}.${1 + random.below(200)}`, random))
    if (number % STEP === STEP - 1) void report(number + 1)
  }
}

function drawn(random: SeededRandom): Attack {
  let draw = random.below(attacks.reduce((sum, { share }) => sum + share, 0))
  for (const attack of attacks) {
    draw -= attack.share
    if (draw < 0) return attack
  }
  return attacks[0]!
}

setPriority(niceness)
const orders = {
  /** Continues up to this count of connections. Resolves with the count of each kind. */
  async continueTo(until: number): Promise<ReadonlyMap<string, number>> {
    await Promise.all(Array.from({ length: AT_ONCE }, () => attack(until)))
    return byKind
  },
}
export type AttackerOrders = typeof orders
takeOrders(orders)
