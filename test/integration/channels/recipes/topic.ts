/** Topic: every subscriber gets each message once and in one order, or a gap (K13). */
import { expect } from 'chai'
import { json } from '../../../../lib/index.ts'
import { Topic, type TopicOptions, type TopicRecord } from '../../../../lib/recipes/index.ts'
import { resultOf, upTo } from '../../../support/peers/observations.ts'
import { suite } from '../suite.ts'
import { loseAnswers } from './lost-answers.ts'

const PATH = '/topics/a'

function follow(topic: Topic<unknown>, since?: string) {
  const records: TopicRecord<unknown>[] = []
  const subscription = topic.messages$({ since }).subscribe(record => records.push(record))
  const shown = () =>
    records.map(record =>
      record.type === 'message' ? record.value : record.type === 'gap' ? `gap ${record.missed}` : 'start',
    )
  return { records, subscription, shown }
}

export const topicSuite = suite('Topic', ({ bench, it, simulated }) => {
  const clientAt = (id: number) => bench.client<unknown>(id, { codec: json, onExpiry: 'renew' })
  const topicAt = async (id: number, options?: TopicOptions) => new Topic(await clientAt(id), PATH, options)
  const expectShown = async ({ shown }: ReturnType<typeof follow>, expected: readonly unknown[]): Promise<void> => {
    await bench.until(() => shown().length >= expected.length)
    expect(shown()).to.deep.equal(expected)
  }

  it('K13: gives all subscribers one order, with the messages of each publisher in the order of its calls', async () => {
    const topics = await Promise.all([1, 2, 3].map(id => topicAt(id)))
    const followers = topics.map(topic => follow(topic))
    await bench.until(() => followers.every(({ records }) => records.length === 1))
    await bench.run(Promise.all(topics.flatMap((topic, id) => upTo(120).map(n => topic.publish(id * 1000 + n)))))
    await bench.until(() => followers.every(({ records }) => records.length === 361))
    const order = followers[0]!.shown()
    for (const { shown } of followers) expect(shown()).to.deep.equal(order)
    for (const id of [0, 1, 2])
      expect(order.filter(value => Math.floor(Number(value) / 1000) === id)).to.deep.equal(
        upTo(120).map(n => id * 1000 + n),
      )
  })

  it('begins with the first message after the subscription', async () => {
    const topic = await topicAt(1)
    await topic.publish('before')
    const follower = follow(topic)
    await Promise.all([topic.publish('after'), topic.publish(undefined)])
    await expectShown(follower, ['start', 'after', undefined])
    follower.subscription.unsubscribe()
  })

  it('K13: resumes after a token in another process, and counts what has left the backlog', async () => {
    const topic = await topicAt(1, { backlog: 5 })
    const first = follow(topic)
    for (const n of upTo(8)) {
      await topic.publish(n)
      await bench.until(() => first.records.length > n)
    }
    const zk = await clientAt(1)
    while ((await zk.getChildren(`${PATH}/messages`)).length > 5) await bench.settle()
    const other = await topicAt(2)
    await expectShown(follow(other, first.records[6]!.token), ['start', 7, 8])
    await expectShown(follow(other, first.records[1]!.token), ['start', 'gap 2', 4, 5, 6, 7, 8])
    await expectShown(follow(other, first.records[0]!.token), ['start', 'gap 3', 4, 5, 6, 7, 8])
  })

  it('K13: gives a subscriber that was cut off what it has missed', { faults: [3] }, async () => {
    const [topic, away] = [await topicAt(1), await topicAt(3)]
    const follower = follow(away)
    await away.publish(0)
    await expectShown(follower, ['start', 0])
    bench.cut(3)
    await bench.expiry()
    for (const n of upTo(3)) await topic.publish(n)
    bench.heal()
    await expectShown(follower, ['start', 0, 1, 2, 3])
  })

  it('K13: publishes once although the answer is lost, and leaves no receipt', async () => {
    const zk = await clientAt(1)
    const left = loseAnswers(zk as never, 'multi', 2)
    const topic = new Topic(zk, PATH)
    const follower = follow(topic)
    for (const n of upTo(3)) await bench.run(topic.publish(n))
    await expectShown(follower, ['start', 1, 2, 3])
    expect([left(), await zk.getChildren(PATH)]).to.deep.equal([0, ['messages']])
  })

  it('reports a message that does not decode as a gap, and continues', async () => {
    const topic = await topicAt(1)
    const follower = follow(topic)
    await bench.until(() => follower.records.length === 1)
    await new Topic(await bench.client(2), PATH).publish(Uint8Array.of(0xff))
    await topic.publish('next')
    await expectShown(follower, ['start', 'gap 1', 'next'])
    expect(follower.records[1]).to.have.nested.property('invalid.code', 'CODEC_ERROR')
  })

  it('reports a gap when the topic was deleted, and continues', async () => {
    const zk = await clientAt(1)
    const topic = new Topic(zk, PATH)
    const follower = follow(topic)
    await topic.publish(1)
    await expectShown(follower, ['start', 1])
    await zk.delete(PATH, { recursive: true })
    await topic.publish(2)
    await expectShown(follower, ['start', 1, 'gap undefined', 2])
    await expectShown(follow(topic, follower.records[1]!.token), ['start', 'gap undefined', 2])
  })

  it('refuses a message past its size, and publishes the others', async () => {
    const topic = new Topic(await bench.client(1), PATH)
    const codes = [65_537, ...upTo(20).map(() => 65_536)].map(bytes => resultOf(topic.publish(new Uint8Array(bytes))))
    expect(await bench.run(Promise.all(codes))).to.deep.equal(['DATA_TOO_LARGE', ...upTo(20).map(() => 'undefined')])
  })

  simulated('says at a timeout whether the message may be published', async () => {
    const topic = await topicAt(3)
    await topic.publish(0)
    const follower = follow(await topicAt(1))
    await bench.settle()
    bench.cut(3)
    const outcomeOf = (n: number) =>
      topic.publish(n, { timeout: 200 }).catch(({ code, outcome }) => `${code} ${outcome}`)
    expect([await outcomeOf(1), await outcomeOf(2)]).to.deep.equal([
      'OPERATION_TIMEOUT unknown',
      'OPERATION_TIMEOUT not-applied',
    ])
    bench.heal()
    await topic.publish(3)
    await bench.until(() => follower.shown().includes(3))
    expect(follower.shown().slice(-2)).to.deep.equal([1, 3])
  })
})
