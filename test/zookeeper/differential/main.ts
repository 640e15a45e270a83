/**
 * npm run suite -- differential [--seeds 1-500] [--ops 300] [--jars DIRECTORY] [--no-shrink]
 *
 * Plays one sequence for each seed on Apache ZooKeeper and on three peers of vivarium. The last line has the counts.
 * After a difference it exits with code 1 and prints the shortest sequence that shows it.
 * ZooKeeper is the installed package, or the version whose jars are in DIRECTORY.
 */
import { parseArgs } from 'node:util'
import { checkSeed, described, type Servers, shrink } from './check-seed.ts'
import { Ours } from './ours.ts'
import { absence, Reference } from './reference.ts'

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '1-500' },
    ops: { type: 'string', default: '300' },
    jars: { type: 'string' },
    'no-shrink': { type: 'boolean', default: false },
  },
})
const [first, last = first] = values.seeds.split('-').map(Number)
const asks = Number(values.ops)
if (![first, last, asks].every(Number.isInteger)) throw new Error('--seeds 1-500 --ops 300')

// With `--jars`, a problem with ZooKeeper is an error and not a reason to skip.
const why = values.jars === undefined ? absence() : undefined
if (why !== undefined) {
  console.log(`skipped: ${why}`)
  process.exit(0)
}
const [reference, ours] = await Promise.all([Reference.start({ jars: values.jars }), Ours.start()])
console.log(`compared with ZooKeeper ${reference.version}`)
const servers: Servers = { version: reference.version, reference: [reference.port], ours: ours.ports }
const failed: number[] = []
const began = Date.now()
for (let seed = first!; seed <= last!; seed++) {
  const verdict = await checkSeed(servers, seed, asks)
  if ((seed - first! + 1) % 50 === 0) console.log(`up to seed ${seed}: ${failed.length} failed`)
  if (verdict === undefined) continue
  failed.push(seed)
  console.log(described(values['no-shrink'] ? verdict : await shrink(servers, seed, verdict), seed))
}
await Promise.all([reference.stop(), ours.stop()])
const count = last! - first! + 1
console.log(`${Math.round((Date.now() - began) / 1000)} s, ${asks} requests a sequence`)
const sameJars = values.jars === undefined ? '' : ` --jars ${values.jars}`
for (const seed of failed) console.log(`again: npm run suite -- differential --seeds ${seed} --ops ${asks}${sameJars}`)
console.log(`${count - failed.length} passed, ${failed.length} failed`)
process.exitCode = failed.length === 0 ? 0 : 1
