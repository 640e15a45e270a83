/**
 * npm run suite -- clients [--rounds 200] [--apache] [--seed S]
 *
 * Kills, restarts and partitions real servers under clients of `connect()`. With --apache they are Apache ZooKeeper's.
 * After a violation it exits with code 1. The seed repeats the faults, but not the timing of the processes.
 */
import { parseArgs } from 'node:util'
import { apacheAbsence } from '../../support/zookeeper/apache-server.ts'
import { clientRun } from './client-run.ts'

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '200' },
    apache: { type: 'boolean', default: false },
    seed: { type: 'string', default: String(Math.floor(Math.random() * 2 ** 31)) },
  },
})
const { rounds, apache, seed } = values
if (![rounds, seed].every(each => /^\d+$/.test(each))) throw new Error('--rounds and --seed take whole numbers')
const absence = apache ? apacheAbsence() : undefined
if (absence !== undefined) {
  console.log(`skipped: ${absence}`)
  process.exit(0)
}

const product = apache ? 'apache' : 'vivarium'
console.log(`clients under faults: ${rounds} rounds against ${product}, seed ${seed}`)
const { counts, violations } = await clientRun({
  product,
  rounds: Number(rounds),
  seed: Number(seed),
  say: console.log,
})
console.log(`${[...counts].map(([what, count]) => `${count} ${what}`).join(', ')}; ${Math.round(process.uptime())} s`)
for (const violation of violations) console.log(`VIOLATION: ${violation}`)
if (violations.length > 0) process.exit(1)
console.log('passed: no stream went silent, no promise hung, nothing was left after close()')
