import { expect } from 'chai'
import { hasCode } from '../../../lib/model/errors.ts'
import { transportChecks } from '../../../lib/testing/compliance/index.ts'
import { Recorder } from '../../../lib/testing/compliance/transport-bench.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { runChecks } from '../../support/run-checks.ts'

const shared = memoryNetwork()
let count = 0
runChecks(
  'memory as a transport',
  transportChecks({
    create: () => memory({ network: shared, name: `peer-${++count}` }),
    createAt: address => memory({ network: shared, name: address.slice('memory://'.length) }),
    unusedAddress: () => 'memory://nobody',
  }),
)

describe('memory transport', () => {
  it('copies at once: a sender may change its bytes in the same turn', async () => {
    const network = memoryNetwork()
    const one = memory({ network, name: 'one' })
    const two = memory({ network, name: 'two' })
    const arrived = new Promise<Recorder>(resolve => one.listen(connection => resolve(new Recorder(connection))))
    const near = await two.dial('memory://one', { signal: new AbortController().signal })
    new Recorder(near)
    const bytes = Buffer.from('as it was')
    near.send([bytes])
    bytes.fill(0)
    const far = await arrived
    await far.until(() => far.frames.length === 1)
    expect(far.texts()).to.deep.equal(['as it was'])
    await Promise.all([one.close(), two.close()])
  })

  it('does not cross networks', async () => {
    const one = memory({ network: memoryNetwork(), name: 'one' })
    await one.listen(() => undefined)
    const elsewhere = memory({ network: memoryNetwork(), name: 'two' })
    const error: unknown = await elsewhere.dial('memory://one', { signal: new AbortController().signal }).catch(e => e)
    expect(hasCode(error, 'TRANSPORT_FAILED')).to.equal(true)
    await Promise.all([one.close(), elsewhere.close()])
  })

  it('reports all invalid options at once', () => {
    try {
      memory({ name: '', nmae: 'x' } as never)
      expect.fail('accepted')
    } catch (error) {
      expect(hasCode(error, 'BAD_OPTIONS')).to.equal(true)
      expect((error as Error).message).to.match(/name must.*nmae.*network must/)
    }
  })
})
