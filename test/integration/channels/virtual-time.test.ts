/** Every suite on virtual time. `SEED=7` gives other delays and another order of events. */
import { runOnVirtualTime, type VirtualChannel } from './benches/virtual-bench.ts'
import { suites } from './suites.ts'

const channels: VirtualChannel[] = ['in process', 'thread', 'wire']
/** The channel of a thread ends in the one in process, which the unit tests use too. So the gate leaves that one out. */
const tagOf = (channel: VirtualChannel) => (channel === 'in process' ? ' @long' : '')
const { SEED = '1' } = process.env

for (const channel of channels)
  describe(`virtual time, ${channel}${tagOf(channel)}:`, () => {
    for (const { name, checks } of suites)
      describe(name, () => {
        for (const check of checks) it(check.name, () => runOnVirtualTime(check, channel, Number(SEED))).timeout(60_000)
      })
  })
