/**
 * Runs all misbehaving connections in one process with a low priority. In production they come from other machines, and
 * cost the server only the work that they cause. They use many addresses of 127.0.0.0/8, so that the limits for each
 * address do not stop them.
 *
 * Arguments: the port, a seed and the niceness. A message names the connection up to which to continue.
 * The process reports each ten thousand connections, and at the end the number of each kind.
 */
import { setPriority } from 'node:os'
import { SeededRandom } from '../../../lib/testing/seeded-random.js'
import { type Attack, Attacker, attacks } from './attacks.js'

export interface Progress {
  readonly connections: number
  /** The number of connections of each kind, in the last report only. */
  readonly byKind?: readonly (readonly [string, number])[]
}

const AT_ONCE = 48
const STEP = 10_000
const [port, seed, niceness] = process.argv.slice(2).map(Number) as [number, number, number]
const byKind = new Map<string, number>()
let next = 0

const send = (progress: Progress): void => {
  process.send?.(progress)
}

async function attack(until: number): Promise<void> {
  while (next < until) {
    const number = next++
    const random = new SeededRandom(seed + number, 'hostile')
    const kind = drawn(random)
    byKind.set(kind.name, (byKind.get(kind.name) ?? 0) + 1)
    await kind.run(new Attacker(port, `127.0.${1 + (number % 50)}.${1 + random.below(200)}`, random))
    if (number % STEP === STEP - 1) send({ connections: number + 1 })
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
process.on('message', async (until: number) => {
  await Promise.all(Array.from({ length: AT_ONCE }, () => attack(until)))
  send({ connections: next, byKind: [...byKind] })
})
process.on('disconnect', () => process.exit())
