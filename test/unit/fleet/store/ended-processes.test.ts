/** In a whole fleet, the test of file locks usually finds a second store too, and hides this guard. */
import { expect } from 'chai'
import { EndedProcesses } from '../../../../lib/fleet/store/ended-processes.ts'
import type { StoreContext } from '../../../../lib/fleet/store/store-task.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'
import { signal } from '../../store/stores.ts'

class OneRound extends EndedProcesses {
  readonly round = () => this.run(signal)
}

/** Whether the leader takes an absent member for ended, if the stores are as given when the platform says so. */
async function endsWith(stores: 'one' | 'two'): Promise<boolean> {
  let hasOneStore = true
  const status = { role: 'leading', serving: true, list: { members: [{ id: 2, volatile: true, process: 'absent' }] } }
  const core = { status, replica: { sessions: { all: () => [] } }, liveness: () => new Map() }
  const store = {
    async stateOf() {
      hasOneStore = stores === 'one'
      return 'ended'
    },
  }
  const options = { clock: new VirtualClock(), protocol: { tickMs: 2000 } }
  const context = { host: { core, links: { all: [] }, publish() {} }, options, store }
  const task = new OneRound(context as unknown as StoreContext, () => hasOneStore)
  await task.round()
  return task.hasEnded('absent')
}

describe('the report that a process has ended', () => {
  it('is a proof while all members have one store', async () => expect(await endsWith('one')).to.equal(true))

  it('is no proof if a second store is found meanwhile', async () => expect(await endsWith('two')).to.equal(false))
})
