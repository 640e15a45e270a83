/**
 * Does the memory of a member level off? Three members of `start()` with a store carry a light load. Two of them stay.
 * The third is replaced after each round: it stops gracefully and is killed, in turn. It needs Linux.
 *
 *   npm run bench:soak [-- --minutes 60]
 */
import { parseArgs } from 'node:util'
import { bareMiB, cpuMs, hardware, memoryMiB, monotonicMs, peakMiB } from './machine.ts'
import { endAllAtExit, temporaryFolder } from './processes.ts'
import { Service } from './questions/everyday/service.ts'
import { median } from './statistics.ts'

/** A minute. In each step the fleet takes 15 locks, sets 60 values and passes 3 items through a queue. */
const ROUND = { steps: 24, stepMs: 2500 }
/** From the second quarter of the run to the last. In the first, the log fills and V8 sizes its heaps. */
const GROWTH_MAX = 1.1
const LASTING = [0, 1]
const REPLACED = 2

const minutes = Number(parseArgs({ options: { minutes: { type: 'string', default: '60' } } }).values.minutes)
if (!(minutes >= 5 && minutes <= 10_000)) {
  console.error('--minutes: give a number from 5 to 10,000')
  process.exit(2)
}
endAllAtExit()
setTimeout(
  () => {
    console.log('failed: a round or a replacement has not ended')
    process.exit(1)
  },
  (minutes + 4) * 60_000,
)

const service = await Service.start('file-store', [await temporaryFolder()])
await service.askAll('work', 1)
const bare = bareMiB().resident
const began = monotonicMs()
const samples: number[][] = []
let failed = 0
console.log(`${hardware()}. Resident MiB above bare Node.js, of the two members that stay.`)
while (monotonicMs() - began < minutes * 60_000) {
  const cpuBefore = cpuMs(service.pids)
  const failures = (await service.askAll('steady', ROUND)).flat()
  const cpuPercent = (100 * (cpuMs(service.pids) - cpuBefore)) / (ROUND.steps * ROUND.stepMs)
  const mibs = LASTING.map(instance => memoryMiB(service.pids[instance]!).resident - bare)
  samples.push(mibs)
  failed += failures.length
  const minute = ((monotonicMs() - began) / 60_000).toFixed(1)
  const load = `${cpuPercent.toFixed(0)} % of a core, epoch ${await service.epoch()}`
  console.log(`minute ${minute}: ${mibs.map(mib => mib.toFixed(1)).join(' and ')} MiB, ${load}`, ...new Set(failures))
  if (samples.length % 2 === 0) await service.ask(REPLACED, 'close')
  await service.replace(REPLACED)
  await service.ask(REPLACED, 'work', 1)
}

let isLevel = true
for (const instance of LASTING) {
  const quarters = [0, 1, 2, 3].map(quarter =>
    median(samples.filter((_, at) => Math.floor((4 * at) / samples.length) === quarter).map(mibs => mibs[instance]!)),
  )
  const peak = peakMiB(service.pids[instance]!) - bare
  isLevel &&= quarters[3]! <= GROWTH_MAX * quarters[1]!
  console.log(`medians of the quarters: ${quarters.map(mib => mib.toFixed(1)).join(', ')}; peak ${peak.toFixed(1)} MiB`)
}
console.log(`${isLevel ? 'levels off' : 'grows'}, after ${samples.length} replacements and ${failed} failed calls`)
process.exit(isLevel ? 0 : 1)
