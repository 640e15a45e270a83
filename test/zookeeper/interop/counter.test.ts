/** A counter that a service in Python (kazoo) and one in Node.js (vivarium) count together. */
import { expect } from 'chai'
import { Counter } from '../../../lib/recipes/index.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { Fleet } from './fleet.ts'
import { absence, PYTHON } from './services.ts'

const SERVICE = `
import sys
from kazoo.client import KazooClient
zk = KazooClient(sys.argv[1], command_retry={'max_tries': -1, 'max_delay': 0.05})
zk.start()
counter = zk.Counter('/counters/a')
for _ in range(20):
    counter += 1
zk.stop()
`

describe('a counter of kazoo and vivarium', function () {
  this.timeout(60_000)
  let fleet: Fleet | undefined
  let service: RunningProgram | undefined

  before(async function () {
    const why = absence()
    if (why !== undefined) {
      console.log(`      skipped: ${why}`)
      this.skip()
    }
    fleet = await Fleet.start()
  })
  after(async () => {
    await service?.kill()
    await fleet?.stop()
  })

  it('has the additions of both', async () => {
    const counter = new Counter(await fleet!.peers[0]!.client(), '/counters/a')
    service = new RunningProgram(PYTHON, ['-c', SERVICE, fleet!.hosts], { cwd: '.' })
    let own = 0
    let over = false
    const ended = service.ended.finally(() => {
      over = true
    })
    while (!over) {
      await Promise.all([counter.add(2), counter.add(-1)])
      own++
    }
    expect(await ended, service.lines.join('\n')).to.include({ code: 0 })
    expect(await counter.get()).to.equal(20 + own)
  })
})
