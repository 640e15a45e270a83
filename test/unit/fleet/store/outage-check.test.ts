import { expect } from 'chai'
import { OutageCheck } from '../../../../lib/fleet/store/outages/outage-check.ts'
import { ZooKeeperError } from '../../../../lib/model/errors.ts'
import { zxid } from '../../../../lib/model/zxid.ts'
import { silentLogger } from '../../../../lib/platform/logger.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

const members = [1, 2].map(id => ({ id, address: `${id}`, role: 'participant', process: `0:${id}` }))
const list = { version: zxid(5, 1), members, founding: 'a' }

/** Member 1, which leads again after each handover. The other voter has the store. */
function member(host: object, store: object) {
  const clock = new VirtualClock()
  const handovers: number[] = []
  const context = {
    host: {
      core: { status: { role: 'leading', serving: true, appliedList: list } },
      logger: silentLogger,
      onChange: () => () => {},
      push: () => handovers.push(clock.now()),
      ...host,
    },
    store: {
      read: async () => ({ record: { list } }),
      async testRecord() {},
      async testAccess() {},
      backups: { failedBytes: 0 },
      ...store,
    },
    options: { clock, protocol: { tickMs: 2000 } },
    self: { id: 1 },
    signal: new AbortController().signal,
    sendRequest: async () => ({ kind: 'member', id: 2, list, hasStore: true }),
  }
  return {
    clock,
    handovers,
    check: new OutageCheck(context as never, { sessions: { failure: {} }, check: {} } as never),
  }
}

describe('the handover of a leader without its store', () => {
  it('comes after a pause that doubles, if the same member leads again', async () => {
    const { clock, handovers, check } = member(
      {},
      { read: () => Promise.reject(new ZooKeeperError('STORE_FAILED', 'down')) },
    )
    const stopping = new AbortController()
    const running = check.repeat(stopping.signal)
    await clock.advance(120_000)
    stopping.abort()
    await running
    expect(handovers).to.have.length(4)
    for (const [index, ms] of [10_000, 20_000, 40_000].entries())
      expect(handovers[index + 1]! - handovers[index]!).to.be.at.least(ms)
  })

  const voters = [
    ['goes to a voter whose store works', {}, {}, true],
    ['goes to no voter that stops', { departure: { own: 'stopping' } }, {}, false],
    ['goes to no voter that doubts its store', {}, { isInDoubt: true }, false],
    ['goes to no voter that does not serve', { core: { status: { serving: false, appliedList: list } } }, {}, false],
  ] as const
  for (const [name, host, store, expected] of voters)
    it(name, async () => expect(await member(host, store).check.answer(1)).to.equal(expected))
})

describe('P17: a test of the store', () => {
  const fails = () => Promise.reject(new ZooKeeperError('STORE_FAILED', 'refused'))
  for (const [step, expected] of [
    ['read', true],
    ['testRecord', true],
    ['testAccess', false],
  ] as const)
    it(`that fails in ${step} finds the record ${expected ? 'unusable' : 'usable'}`, async () => {
      const { check } = member({}, { [step]: fails })
      expect([await check.answer(1), check.lacksRecord]).to.eql([false, expected])
    })
})
