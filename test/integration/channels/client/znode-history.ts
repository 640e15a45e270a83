/** The change feed and the history of znodes. Both rest on the log of a peer. */

import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { type ChangeRecord, type Client, op, text } from '../../../../lib/index.ts'
import { record, resultOf } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'
import { expected } from '../differences.ts'
import { suite } from '../suite.ts'

export const pastSuite = suite('Client, past', ({ bench, it, simulated, beforeEach }) => {
  let zk: Client<string>
  let other: Client<string>
  beforeEach(async () => {
    zk = await bench.client(1, { codec: text })
    other = await bench.client(2, { codec: text })
  })

  const shown = (record: ChangeRecord<string>): string => {
    const parts =
      record.type === 'transaction'
        ? record.changes.map(({ kind, path, value }) => `${kind} ${path}=${value}`)
        : [...record.znodes].map(([path, { value }]) => `${path}=${value}`).sort()
    return `${record.type}: ${parts.join(', ')}`
  }

  it('changes$: begins with a snapshot, and has every later change', async () => {
    await zk.create('/t', '0')
    const { values } = record(zk.changes$('/t'))
    await bench.settle()
    await other.multi([op.set('/t', '1'), op.create('/t/a', '2')])
    await bench.settle()
    const second = expected('transactionFeed', bench)
      ? 'transaction: changed /t=1, created /t/a=2'
      : 'resynchronised: /t/a=2, /t=1'
    expect(values.map(shown)).to.deep.equal(['snapshot: /t=0', second])
  })

  it('changes$: resumes from a token in another process, and refuses a token of another path', async () => {
    await zk.create('/t', '0')
    const { token } = await bench.run(firstValueFrom(zk.changes$('/t')))
    await other.set('/t', '1')
    const next = await bench.run(firstValueFrom(other.changes$('/t', { since: token })))
    expect(shown(next)).to.equal(
      expected('transactionFeed', bench) ? 'transaction: changed /t=1' : 'resynchronised: /t=1',
    )
    expect(() => other.changes$('/u', { since: token })).to.throw('INVALID_TOKEN')
  })

  it('history, getAt, diff, restoreAt: read and restore past states, where the channel has them', async () => {
    const first = await zk.set('/a', 'old', { upsert: true })
    const second = await zk.set('/a', 'new')
    const answers = [
      await resultOf(zk.history('/a').then(changes => changes.map(({ kind }) => kind))),
      await resultOf(zk.getAt('/a', first.mzxid).then(past => past?.value)),
      await resultOf(zk.diff(first.mzxid, second.mzxid, '/a').then(([change]) => change?.after?.value)),
      await resultOf(zk.restoreAt('/a', first.mzxid)),
    ]
    const kept = expected('history', bench)
    expect(answers).to.deep.equal(kept ? ['changed,created', 'old', 'new', '/a'] : answers.map(() => 'UNIMPLEMENTED'))
    expect((await zk.get('/a')).value).to.equal(kept ? 'old' : 'new')
  })

  simulated('restoreAt: has the outcome unknown if its write is not answered in time', async () => {
    if (!expected('history', bench)) return
    const first = await zk.set('/a', 'old', { upsert: true })
    await zk.set('/a', 'new')
    bench.cut(1)
    await refused(zk.restoreAt('/a', first.mzxid, { timeout: 300 }), 'CONNECTION_LOSS', 'unknown')
  })
})
