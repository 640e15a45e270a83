/** Clients that outlive a restore meet its loss, whether or not they had seen the lost writes (A20, A21). */

import assert from 'node:assert/strict'
import type { Observable } from 'rxjs'
import type { Client } from '../../../../../lib/client/client.ts'
import { durable } from '../../../../../lib/client/durable.ts'
import type { ChangeRecord } from '../../../../../lib/client/streams/changes.ts'
import { json } from '../../../../../lib/client/values/codec.ts'
import { Topic, type TopicRecord } from '../../../../../lib/recipes/index.ts'
import { StoreClient } from '../services/store-client.ts'
import type { Story } from '../store-run.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { storeFaults } from '../virtual-store.ts'

function collect<T>(stream: Observable<T>): T[] {
  const values: T[] = []
  stream.subscribe({ next: value => values.push(value), error: () => undefined })
  return values
}

const ofTopic = (record: TopicRecord<unknown>) => (record.type === 'message' ? record.value : record.type)
const ofFeed = (record: ChangeRecord<unknown>) => (record.type === 'resynchronised' ? record.changed : record.type)

type Tokens = Partial<Record<'news' | 'empty' | 'feed', string>>

/** Follows a topic, a topic without messages, and a znode. */
function follow(zk: Client<unknown>, since: Tokens = {}) {
  const news = collect(new Topic(zk, '/news').messages$({ since: since.news }))
  const empty = collect(new Topic(zk, '/empty').messages$({ since: since.empty }))
  const feed = collect(zk.changes$('/value', { since: since.feed }))
  return {
    tokens: (): Tokens => ({ news: news.at(-1)!.token, empty: empty.at(-1)!.token, feed: feed.at(-1)!.token }),
    seen: () => [news.map(ofTopic), empty.map(ofTopic), feed.map(ofFeed)].map(each => each.join(' ')),
  }
}

async function resumed(fleet: StoredFleet, tokens: Tokens): Promise<string[]> {
  const streams = follow(fleet.leader.zk!, tokens)
  await fleet.pass(200)
  return streams.seen()
}

async function begin(fleet: StoredFleet, count: number): Promise<Client<unknown>> {
  await fleet.begin(count)
  const zk = fleet.leader.zk!
  await durable(zk, () => Promise.all([zk.create('/value', 'kept'), new Topic(zk, '/news').publish('kept')]))
  return zk
}

async function writeAll(zk: Client<unknown>, value: string): Promise<void> {
  await zk.set('/value', value)
  for (const path of ['/news', '/empty']) await new Topic(zk, path).publish(value)
}

const open = (worker: StoreClient) =>
  worker.open<unknown>({ codec: json, onExpiry: 'renew', sessionTimeoutMs: 40_000, durable: false })

/** Kills what still runs, and waits until the client has reached a new instance. */
async function restore(fleet: StoredFleet, zk: Client<unknown>): Promise<void> {
  const { id } = zk.session
  for (const each of fleet.wanted) each.kill()
  fleet.heal()
  fleet.add(1)
  await fleet.settle('A6')
  await fleet.until('A6', () => zk.session.id === id && 'the client has no new session', 60_000)
  await fleet.pass(200)
}

export const outlivingClients = {
  survivorStreams: {
    name: 'A21: the streams of a survivor report writes that it never got, and an election gives no gap',
    setting: { durable: false },
    async play(fleet) {
      await begin(fleet, 3)
      const followers = fleet.followers.map(each => ({
        survivor: each,
        streams: follow(each.zk!),
        events: collect(each.zk!.events$('/value')),
      }))
      await fleet.pass(200)
      await fleet.stop([fleet.leader])
      fleet.add(1)
      await fleet.settle('A6')
      const { survivor, streams, events } = followers.find(each => each.survivor !== fleet.leader)!
      assert.deepEqual([streams.seen(), events], [['start', 'start', 'snapshot'], []])

      const others = fleet.wanted.filter(each => each !== survivor)
      const worker = new StoreClient(fleet, 'worker')
      worker.cutFrom([survivor.machine.addressNumber])
      const remote = await open(worker)
      const states = collect(remote.data$('/value'))
      const sessions = () => [survivor.zk!.session.id, remote.session.id]
      const before = { sessions: sessions(), tokens: streams.tokens() }
      await fleet.pass(200)
      fleet.failStore(storeFaults.refusing)
      fleet.cutOff(survivor)
      await writeAll(others[0]!.zk!, 'lost')
      await fleet.until('A21', () => states.at(-1)?.value !== 'lost' && 'the worker lacks the write')
      for (const each of others) each.kill()
      fleet.heal()
      await fleet.settle('A6')
      await remote.sync('/')
      await fleet.pass(200)
      assert.deepEqual(sessions(), before.sessions)
      assert.deepEqual(streams.seen(), ['start gap', 'start gap', 'snapshot /value'])
      assert.deepEqual([events.map(({ type }) => type), states.at(-1)!.value], [['gap'], 'kept'])
      assert.deepEqual(await resumed(fleet, before.tokens), ['start gap', 'start gap', '/value'])
    },
  },
  remoteStreams: {
    name: 'A21: a client that was cut off meets a loss once, live and by its tokens, and a graceful stop gives no gap',
    setting: { durable: false },
    async play(fleet) {
      const first = await begin(fleet, 1)
      const worker = new StoreClient(fleet, 'worker')
      const zk = await open(worker)
      const streams = follow(zk)
      await fleet.pass(200)
      const before = streams.tokens()
      worker.cutFrom()
      await durable(first, () => new Topic(first, '/news').publish('unread'))
      fleet.failStore(storeFaults.refusing)
      await writeAll(first, 'lost')
      await restore(fleet, zk)
      const met = ['start unread gap', 'start gap', 'snapshot /value']
      assert.deepEqual(streams.seen(), met)

      const after = streams.tokens()
      await fleet.stop(fleet.wanted)
      await restore(fleet, zk)
      assert.deepEqual(streams.seen(), met)
      assert.deepEqual(await resumed(fleet, after), ['start', 'start', ''])
      await writeAll(fleet.leader.zk!, 'new')
      assert.deepEqual(await resumed(fleet, before), ['start unread gap new', 'start gap new', '/value'])
      assert.deepEqual(await resumed(fleet, after), ['start new', 'start new', '/value'])
    },
  },
  requests: {
    name: 'A20: each request of a shared client learns what has become of its own writes',
    async play(fleet) {
      await begin(fleet, 1)
      const zk = await open(new StoreClient(fleet, 'web'))
      let finish = (): void => undefined
      const finished = new Promise<void>(resolve => (finish = resolve))
      const request = (work: () => Promise<unknown>, timeout = 120_000) =>
        durable(zk, work, { timeout }).catch(({ code, outcome }) => `${code} ${outcome}`)
      fleet.failStore(storeFaults.refusing)
      assert.equal(await request(() => zk.create('/late'), 500), 'STORE_FAILED unknown')
      assert.equal(await request(() => zk.exists('/late'), 500), 'STORE_FAILED unknown')
      const working = request(() => zk.create('/working').then(() => finished))
      const waiting = request(() => zk.create('/waiting'))
      const repeated = request(() => zk.create('/late', undefined, { ifMissing: true }).then(() => finished))
      await fleet.pass(200)
      // These begin after the last write, so only what they have read can be lost.
      const reading = request(() => zk.exists('/late').then(() => finished))
      const looking = request(async () => 'found in a mirror')
      await fleet.pass(200)
      const afterwards = request(() => finished.then(() => zk.create('/afterwards')))
      await restore(fleet, zk)
      assert.equal(await request(() => zk.create('/unaffected')), '/unaffected')
      await assert.rejects(durable(zk), { code: 'WRITES_LOST' })
      await zk.create('/other')
      await durable(zk)
      finish()
      const lost = await Promise.all([working, waiting, repeated, reading, looking])
      assert.deepEqual(lost, Array(5).fill('WRITES_LOST unknown'))
      assert.equal(await afterwards, '/afterwards')
      // No read follows, so only the refused write shows that this request relies on a lost znode.
      fleet.failStore(storeFaults.refusing)
      await zk.create('/again')
      const restored = new Promise<void>(resolve => (finish = resolve))
      const refused = request(() => zk.create('/again').catch(() => restored))
      await fleet.pass(200)
      await restore(fleet, zk)
      assert.ok(await zk.exists('/afterwards'), 'a durable write is lost')
      finish()
      assert.equal(await refused, 'WRITES_LOST unknown')
      // What the store is known to have needs no further confirmation.
      fleet.application.isIdle = true
      await fleet.pass(1000)
      await request(async () => undefined)
      fleet.failStore(storeFaults.refusing)
      assert.equal(await request(() => zk.exists('/afterwards').then(Boolean), 500), true)
    },
  },
  unanswered: {
    name: 'A20: a write whose answer the client has not got counts as lost',
    async play(fleet) {
      await begin(fleet, 1)
      const zk = await open(new StoreClient(fleet, 'web'))
      await zk.create('/confirmed')
      await durable(zk)
      fleet.failStore(storeFaults.refusing)
      const call = new AbortController()
      const write = zk.create('/lost', undefined, { signal: call.signal })
      call.abort()
      await assert.rejects(write, { outcome: 'unknown' })
      assert.ok(await zk.exists('/lost'))
      await restore(fleet, zk)
      await assert.rejects(durable(zk), { code: 'WRITES_LOST' })
    },
  },
} satisfies Record<string, Story>
