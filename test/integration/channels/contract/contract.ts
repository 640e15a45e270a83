/**
 * The contract of docs/guide/observables.md, for each row of streams.ts. All rows share the ensemble of a check, each
 * below its own path. A check fails with the names of the streams that break it.
 * Process 1 observes, 3 owns the states, and 2 writes.
 */
import { expect } from 'chai'
import { type Client, hasCode, json, op } from '../../../../lib/index.ts'
import { Topic } from '../../../../lib/recipes/index.ts'
import { type Recording, record } from '../../../support/peers/observations.ts'
import { expected } from '../differences.ts'
import { suite } from '../suite.ts'
import { type Row, rows, type Seen, type Zk } from './streams.ts'

interface Observed extends Recording<Seen> {
  readonly name: string
  readonly row: Row
}

const table = Object.entries(rows).map(([name, row], index) => ({ name, row, path: `/rows/${index}` }))
/** Neither text, nor JSON, nor a number. */
const GARBAGE = Uint8Array.of(0xff, 0xfe, 0xfd)
/** The session outlasts the time in which a peer notices that it is cut off. */
const renewing = { codec: json, onExpiry: 'renew', sessionTimeoutMs: 30_000 } as const

const shows = (parts: number) => (each: Observed) => each.values.at(-1)?.parts === parts
const hasHalf = ({ values }: Observed) => values.some(({ parts, stale }) => parts === 1 && !stale)

function expectAll(all: readonly Observed[], holds: (each: Observed) => boolean): void {
  const others = all.filter(each => !holds(each))
  const lines = others.map(({ name, values, ends }) => `${name}: ${JSON.stringify(values.slice(-5))} ${ends}`)
  expect(lines.join('\n')).to.equal('')
}

export const contractSuite = suite('the contract of all streams', ({ bench, it, simulated, beforeEach }) => {
  let zk: Zk
  let observe: () => Observed[]
  let writer: Client
  beforeEach(async () => {
    zk = await bench.client(1, renewing)
    writer = await bench.client(2)
    await writer.create('/rows')
    observe = await observerOf(zk)
  })

  /** Resolves with a function that subscribes to all streams of a client. */
  async function observerOf(client: Zk): Promise<() => Observed[]> {
    const streams = await bench.run(Promise.all(table.map(({ row, path }) => row.seen$(client, path))))
    return () => table.map((each, at) => ({ ...each, ...record(streams[at]!) }))
  }

  async function untilAll(all: readonly Observed[], holds: (each: Observed) => boolean): Promise<void> {
    // The deadline's own error would not name the streams.
    await bench.until(() => all.every(holds)).catch(() => undefined)
    expectAll(all, holds)
  }

  /** Makes all states whole. The recordings begin with that state. */
  async function fill(): Promise<Observed[]> {
    const all = observe()
    await untilAll(all, shows(0))
    const owner = await bench.client(3, { codec: json })
    for (const { row, path } of table) void Promise.allSettled(row.fill(owner, path))
    await untilAll(all, shows(2))
    await bench.settle()
    for (const { values } of all) values.splice(0, values.length - 1)
    return all
  }

  /** Parents come first. */
  async function znodesOf(path: string) {
    const found = []
    await writer.sync()
    for await (const znode of writer.walk(path)) found.push(znode)
    return found
  }

  async function deleteAll(): Promise<void> {
    const steps = (await znodesOf('/rows')).toReversed().map(({ path }) => op.delete(path))
    // The ensemble may delete an empty container meanwhile.
    await writer.multi(steps).catch(error => (hasCode(error, 'NO_NODE') ? deleteAll() : Promise.reject(error)))
  }

  it('1: no state has a part of the end of a session, or of a transaction', { faults: [3] }, async () => {
    const all = await fill()
    bench.kill(3)
    await bench.expiry()
    await deleteAll()
    await untilAll(all, shows(0))
    expectAll(all, each => !hasHalf(each))
  })

  simulated('1: whole states keep coming under writes that never pause', async ensemble => {
    const all = await fill()
    bench.kill(3)
    await bench.until(() => ensemble.leader() !== undefined)
    await bench.settle(1000)
    const alternate = async ({ path }: (typeof table)[number]): Promise<void> => {
      const znodes = await znodesOf(path)
      const deletes = znodes.toReversed().map(({ path }) => op.delete(path))
      const creates = znodes.map(({ path, value, stat }) =>
        op.create(path, value, { ephemeral: stat.ephemeralOwner !== 0n && stat.numChildren === 0 }),
      )
      for (let round = 0; round < 8; round++) for (const steps of [deletes, creates]) await writer.multi(steps)
    }
    await bench.run(Promise.all(table.map(alternate)))
    expectAll(all, ({ values }) => values.length > 3)
    await untilAll(all, shows(2))
    expectAll(all, each => !hasHalf(each))
  })

  for (const [when, waitMs] of Object.entries({ 'is suspended': 0, 'has expired': 60_000 }))
    simulated(`2: a new subscriber gets the replica's state while its session ${when}`, async () => {
      for (const each of await fill()) each.stop()
      const states = record(zk.state$)
      bench.cut(1)
      await bench.until(() => states.values.at(-1) !== 'connected')
      await bench.advance(waitMs)
      const hasReplica = expected('localReplica', bench)
      if (hasReplica) expect(states.values.at(-1)).to.equal(waitMs === 0 ? 'suspended' : 'connecting')
      const all = observe()
      const members = record(zk.memberList$())
      await bench.advance(1100)
      if (hasReplica) expectAll(all, each => shows(2)(each) && each.values.every(({ stale = true }) => stale))
      else expectAll(all, ({ values }) => values.length === 0)
      expect(members.values).to.have.length(hasReplica ? 1 : 0)
      bench.heal()
      await untilAll(all, shows(2))
      expectAll(all, ({ ends }) => ends.length === 0)
    })

  simulated('3: each stream catches up after an outage, reports a gap, or ends with an error', async () => {
    const earlier = await fill()
    const ending = (await observerOf(await bench.client(1, { codec: json })))()
    const messages = record(new Topic(zk, '/topic').messages$())
    const events = [record(zk.events$('/rows', { recursive: true }))]
    await untilAll(ending, shows(2))
    await bench.settle()
    bench.cut(1)
    await bench.expiry()
    const later = observe()
    events.push(record(zk.events$('/rows')))
    await bench.advance(2000)
    writer = await bench.client(2)
    await new Topic(writer.withCodec(json), '/topic').publish('missed')
    bench.kill(3)
    bench.heal()
    await bench.until(() => events.every(({ values }) => values.some(({ type }) => type === 'gap')))
    await deleteAll()
    await untilAll([...earlier, ...later], shows(0))
    await untilAll(ending, ({ ends }) => ends[0] === 'SESSION_EXPIRED')
    expect(messages.values.at(-1)).to.include({ value: 'missed' })
  })

  it('4: data that do not decode end only the streams that are meant to fail', async () => {
    const all = await fill()
    await writer.multi((await znodesOf('/rows')).map(({ path }) => op.set(path, GARBAGE)))
    await zk.sync()
    await bench.settle()
    await untilAll(all, ({ row, ends }) => ends[0] === row.invalid)
  })
})
