/** Every suite on virtual time. `SEED=7` gives other delays and another order of events. */
import { runOnVirtualTime, type VirtualChannel } from './benches/virtual-bench.ts'
import { suites } from './suites.ts'

const channels: VirtualChannel[] = ['in process', 'thread', 'wire']
const { SEED = '1' } = process.env

for (const channel of channels)
  describe(`virtual time, ${channel}:`, () => {
    for (const { name, checks } of suites)
      describe(name, () => {
        for (const check of checks) it(check.name, () => runOnVirtualTime(check, channel, Number(SEED))).timeout(60_000)
      })
  })
