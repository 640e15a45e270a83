/** Recipes with many subscribers or shares, and with low limits: the cost follows the work, and no call is refused. */
import { expect } from 'chai'
import { PendingCalls } from '../../../lib/client/session/pending-calls.ts'
import { type Client, json } from '../../../lib/index.ts'
import { Partition, Queue, Topic } from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { replaceMethod } from '../../simulation/mutants/mutant.ts'
import { resultOf, upTo } from '../../support/peers/observations.ts'

const PENDING_CALLS_MAX = 40

describe('recipes with many users and low limits', () => {
  let ensemble: Ensemble
  let zk: Client<unknown>
  let other: Client<unknown>
  let calls: { mostPending: number; kinds: string[] }
  let undo: () => void

  async function open(peer = {}, pendingCallsMax: number | undefined = PENDING_CALLS_MAX): Promise<void> {
    ensemble = await openEnsemble(1, { seed: 1, peer: { dataBytesMax: 1000, ...peer } })
    zk = await ensemble.client(1, { codec: json, pendingCallsMax })
    other = await ensemble.client(1, { codec: json })
  }
  const count = (kind: string) => calls.kinds.filter(each => each === kind).length

  beforeEach(() => {
    let pending = 0
    calls = { mostPending: 0, kinds: [] }
    undo = replaceMethod(PendingCalls.prototype, 'add', add => {
      return function (this: PendingCalls, call) {
        calls.kinds.push(call.request.kind)
        calls.mostPending = Math.max(calls.mostPending, ++pending)
        const answered: typeof call.answered = answer => {
          pending--
          call.answered(answer)
        }
        return add.call(this, { ...call, answered })
      }
    })
  })
  afterEach(() => {
    undo()
    return ensemble.close()
  })

  function follow(path: string, since?: string): unknown[] {
    const values: unknown[] = []
    new Topic(zk, path).messages$({ since }).subscribe(record => record.type === 'message' && values.push(record.value))
    return values
  }

  it('read each message of a topic once for all subscribers, and give each its own value', async () => {
    await open()
    const followers = upTo(100).map(() => follow('/topic'))
    await ensemble.advance(100)
    const topic = new Topic(other, '/topic')
    await Promise.all(upTo(300).map(n => topic.publish({ n })))
    await ensemble.advance(100)
    for (const values of followers)
      expect(values.map(value => (value as { n: number }).n).join()).to.equal(`${upTo(300)}`)
    expect(followers[0]![0]).not.to.equal(followers[1]![0])
    // The subscribers also share one question about lossy restores.
    expect(count('getData')).to.equal(300 + 1)
    expect(count('multiRead')).to.be.below(10)
    expect(calls.mostPending).to.be.below(PENDING_CALLS_MAX / 2)
  })

  it('let a subscriber that keeps up pass one that is far behind', async () => {
    await open()
    const topic = new Topic(other, '/topic')
    await Promise.all(upTo(1000).map(n => topic.publish(n)))
    let behind: unknown[] = []
    const seen: number[] = []
    const own = new Topic(zk, '/topic')
    own.messages$().subscribe(({ type }) => {
      if (type !== 'message') return
      // It begins between two messages of one write, and has 1,000 more to read.
      if (seen.length === 0) behind = follow('/topic', 't0.0')
      seen.push(behind.length)
    })
    await Promise.all(upTo(100).map(n => own.publish(n)))
    await ensemble.advance(100)
    expect([seen.length, seen.at(-1), behind.length]).to.deep.equal([100, 0, 1100])
  })

  for (const [name, peer, pendingCallsMax] of [
    ['the client', {}, PENDING_CALLS_MAX],
    ['the peer', { outstandingMax: PENDING_CALLS_MAX }, 65_536],
  ] as const)
    it(`keep the reads of many topics below the limit of ${name}`, async () => {
      await open(peer, pendingCallsMax)
      const paths = upTo(5).map(n => `/topic-${n}`)
      for (const topic of paths.map(path => new Topic(other, path)))
        await Promise.all(upTo(50).map(n => topic.publish(n)))
      const followers = paths.map(path => follow(path, 't0.0'))
      await ensemble.advance(100)
      expect(followers).to.deep.equal(paths.map(() => upTo(50)))
      expect(calls.mostPending).to.be.below(PENDING_CALLS_MAX / 2)
    })

  it('publish and trim in writes that fit dataBytesMax, and refuse only the message that does not', async () => {
    await open()
    const path = `/${'long'.repeat(200)}`
    const topic = new Topic(other, path, { backlog: 10 })
    const values = upTo(200).map(n => `${n}`.padEnd(n === 50 ? 2000 : 100))
    const codes = await Promise.all(values.map(value => resultOf(topic.publish(value))))
    expect(codes).to.deep.equal(upTo(200).map(n => (n === 50 ? 'DATA_TOO_LARGE' : 'undefined')))

    const keeper = new Topic(other, path)
    await Promise.all(upTo(200).map(n => keeper.publish(n)))
    await topic.publish('last')
    await ensemble.advance(100)
    expect(await other.getChildren(`${path}/messages`)).to.have.length(10)
  })

  it('take and release the shares of a partition a few at a time', async () => {
    await open()
    const stop = new AbortController()
    let held = 0
    const onShares = (shares: readonly string[]) => {
      held = shares.length
    }
    const running = new Partition(zk, '/partition', 100).run(() => {}, { signal: stop.signal, onShares })
    await ensemble.advance(2000)
    expect(held).to.equal(100)
    stop.abort()
    await ensemble.advance(2000)
    await running
    expect(await other.getEphemerals('/')).to.deep.equal([])
    expect(await zk.getEphemerals('/')).to.deep.equal([])
    expect(calls.mostPending).to.be.below(PENDING_CALLS_MAX / 2)
  })

  it('take from a queue by one view, however many objects wait', async () => {
    await open()
    const taken = Promise.all(upTo(50).map(() => new Queue(zk, '/queue').take()))
    await ensemble.advance(100)
    await new Queue(other, '/queue').putAll(upTo(50))
    expect((await taken).map(({ value }) => value)).to.have.members(upTo(50))
    expect(calls.kinds.length).to.be.below(50 * 8)
    expect(calls.mostPending).to.be.below(PENDING_CALLS_MAX / 2)
  })
})
