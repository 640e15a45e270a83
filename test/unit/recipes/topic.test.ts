/** The limits of Topic and and the cost of a message. */
import { expect } from 'chai'
import { lastValueFrom, retry, Subject, tap, toArray } from 'rxjs'
import { Client, json } from '../../../lib/index.ts'
import { Topic, type TopicRecord } from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { replaceMethod } from '../../simulation/mutants/mutant.ts'
import { resultOf, upTo } from '../../support/peers/observations.ts'
import { renumberSequences } from '../../support/sequence-numbers.ts'

describe('Topic', () => {
  let ensemble: Ensemble
  let zk: Client<unknown>
  beforeEach(async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    zk = await ensemble.client(1, { codec: json })
  })
  afterEach(() => ensemble.close())

  it('publishes a value as it was at the call, and completes its streams at close', async () => {
    const topic = new Topic(zk, '/topic')
    const records = lastValueFrom(topic.messages$().pipe(toArray()))
    const value = { id: 1 }
    const published = topic.publish(value)
    value.id = 2
    await published
    await ensemble.advance(100)
    await zk.close()
    expect((await records).map(record => (record.type === 'message' ? record.value : record.type))).to.deep.equal([
      'start',
      { id: 1 },
    ])
    expect(await resultOf(topic.publish(3))).to.equal('CLOSED')
  })

  it('K13: emits a gap to a subscription that retry has begun, but not to one beside a running one', async () => {
    const topic = new Topic(zk, '/topic')
    const again = new Subject<void>()
    const [records$, seen] = [topic.messages$(), [[], []] as unknown[][]]
    const fails = tap(
      (record: TopicRecord<unknown>) => record.type === 'message' && record.value === 1 && expect.fail(),
    )
    for (const [at, stream] of [records$.pipe(fails, retry({ delay: () => again })), records$].entries())
      stream.subscribe(record => seen[at]!.push(record.type === 'message' ? record.value : record.type))
    await ensemble.advance(100)
    for (const value of [1, 2]) await topic.publish(value).then(() => ensemble.advance(100))
    again.next()
    await ensemble.advance(100)
    await topic.publish(3).then(() => ensemble.advance(100))
    expect(seen).to.deep.equal([
      ['start', 'start', 'gap', 3],
      ['start', 1, 2, 3],
    ])
  })

  it('lists the backlog once for a subscriber that keeps up', async () => {
    const topic = new Topic(zk, '/topic')
    await topic.publish(0)
    let [listings, records] = [0, 0]
    const undo = replaceMethod(Client.prototype, 'multiRead', multiRead => {
      return function (this: Client, ...args: Parameters<typeof multiRead>) {
        listings++
        return multiRead.apply(this, args)
      } as typeof multiRead
    })
    try {
      topic.messages$().subscribe(() => records++)
      for (const n of upTo(50)) await topic.publish(n)
      await ensemble.advance(100)
    } finally {
      undo()
    }
    expect([listings, records]).to.deep.equal([1, 51])
  })

  it('refuses a message while 10,000 wait', async () => {
    const topic = new Topic(zk, '/topic')
    const calls = upTo(10_001).map(n => resultOf(topic.publish(n)))
    await zk.close()
    expect([await calls.at(-2), await calls.at(-1)]).to.deep.equal(['CLOSED', 'OVERLOADED'])
  })

  it('says what to do at the end of the numbers of Apache ZooKeeper', async () => {
    const undo = renumberSequences(() => 2 ** 31 - 1)
    try {
      const topic = new Topic(zk, '/topic')
      await topic.publish(1)
      expect(await topic.publish(2).catch(String)).to.match(/QUOTA_EXCEEDED.*Delete \/topic\/messages/)
    } finally {
      undo()
    }
  })

  it('refuses invalid options, tokens and values', async () => {
    for (const options of [{ backlog: 0 }, { backlog: 20_001 }, { size: 1 }])
      expect(() => new Topic(zk, '/topic', options)).to.throw(/^BAD_ARGUMENTS/)
    const topic = new Topic(zk, '/topic')
    for (const since of ['', 'yesterday', 7])
      expect(() => topic.messages$({ since } as never)).to.throw(/^INVALID_TOKEN/)
    expect(await resultOf(topic.publish(1n))).to.equal('CODEC_ERROR')
    expect(await zk.exists('/topic')).to.equal(undefined)
  })
})
