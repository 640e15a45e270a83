/** A member whose fleet has gone on without it gets a new peer under the same client of `start()`. */
import { expect } from 'chai'
import type { Observable } from 'rxjs'
import { withoutStoreWait } from '../../../../lib/client/calls/recipe-calls.ts'
import { Bus } from '../../../../lib/recipes/bus/bus.ts'
import { Lock, Topic, type TopicRecord } from '../../../../lib/recipes/index.ts'
import type { Instance } from './instance.ts'
import type { Setting } from './setting.ts'
import { storeRun } from './store-run.ts'
import { BACKUP_MS, type StoredFleet } from './stored-fleet.ts'
import { storeFaults } from './virtual-store.ts'

function story(name: string, play: (fleet: StoredFleet) => Promise<void>, setting: Partial<Setting> = {}): void {
  it(name, async () =>
    expect((await storeRun({ name: `A6: ${name}`, setting, play }, 1)).violation).to.equal(undefined),
  )
}

function collect<T>(stream: Observable<T>): T[] {
  const values: T[] = []
  stream.subscribe(value => values.push(value))
  return values
}

const textOf = (record: TopicRecord<string>) => (record.type === 'message' ? record.value : record.type)
const leaveOut = ({ machine }: Instance) => machine.host!.failAsLeftOut('ENSEMBLE_MISMATCH', 'it is left out')

describe('a member of start() that is left out', function () {
  this.timeout(120_000)

  for (const proof of ['locks', 'kubelet'] as const)
    story(
      `restores the backup of the tie-break's winner, and does not wait for itself (${proof})`,
      async fleet => {
        const [winner, loser] = (await fleet.begin(2)) as [Instance, Instance]
        const zk = loser.zk!
        const { peer, session } = zk
        loser.freeze()
        await fleet.pass(BACKUP_MS + 3000)
        winner.kill()
        loser.resume()
        await fleet.takeWrites('A6', [loser], 10_000)
        expect([loser.zk === zk, zk.peer === peer, zk.session.id === session.id]).to.deep.equal([true, false, false])
        expect(zk.health().ok).to.equal(true)
      },
      { proof },
    )

  story('shows the restored state in its streams, although that is older', async fleet => {
    const [only] = (await fleet.begin(1)) as [Instance]
    const zk = only.zk!
    const topic = new Topic(zk, '/topic')
    await zk.create('/value', 'saved')
    await topic.publish('saved')
    const mirror = await zk.mirror('/value')
    const [data, subtree] = [collect(zk.data$('/value')), collect(zk.subtree$('/value'))]
    const [changes, messages, states] = [
      collect(zk.changes$('/value')),
      collect(topic.messages$()),
      collect(mirror.state$),
    ]
    await fleet.pass(BACKUP_MS)
    fleet.failStore(storeFaults.refusing)
    await withoutStoreWait(zk).set('/value', 'lost')
    await new Topic(withoutStoreWait(zk), '/topic').publish('lost')
    await fleet.pass(100)
    leaveOut(only)
    fleet.heal()
    await fleet.takeWrites('A6', [only], 10_000)
    await topic.publish('new')
    await fleet.pass(100)

    expect([mirror.get(), ...states]).to.deep.equal(['saved', 'live', 'stale', 'live'])
    expect(data.at(-1)).to.include({ value: 'saved', stale: false })
    expect(subtree.at(-1)!.znodes.get('/value')).to.include({ value: 'saved' })
    expect(changes.at(-1)).to.deep.include({ type: 'resynchronised', changed: ['/value'] })
    expect(messages.map(textOf)).to.deep.equal(['start', 'lost', 'gap', 'new'])
  })

  story('reports a gap in a topic whose lost numbers belong to later messages', async fleet => {
    const [first] = (await fleet.begin(1)) as [Instance]
    const topic = new Topic(first.zk!, '/topic')
    await topic.publish('saved')
    const messages = collect(topic.messages$())
    await fleet.pass(BACKUP_MS)
    fleet.failStore(storeFaults.refusing, first)
    await new Topic(withoutStoreWait(first.zk!), '/topic').publish('lost')
    await fleet.pass(100)
    leaveOut(first)
    const [second] = fleet.add(1) as [Instance]
    await fleet.takeWrites('A6', [second])
    await new Topic(second.zk!, '/topic').publish('new')
    fleet.heal()
    await fleet.settle('A6')
    await fleet.pass(100)
    expect(messages.map(textOf)).to.deep.equal(['start', 'lost', 'gap', 'new'])
  })

  story('loses its leases at once, and joins the fleet and its bus again', async fleet => {
    await fleet.begin(3)
    const [member, other] = fleet.followers as [Instance, Instance]
    const zk = member.zk!
    const [own, others] = [await Bus.open(zk, '/bus'), await Bus.open(other.zk!, '/bus')]
    const messages = collect(own.messages$('news'))
    const lease = await new Lock(zk, '/lock').acquire()
    leaveOut(member)
    await fleet.until('A8', () => zk.peer && 'it still has its peer')
    expect([lease.signal.aborted, zk.signal.aborted, zk.health().causes[0]!.code]).to.deep.equal([
      true,
      false,
      'joining',
    ])
    // The new peer closes the former session, so the lock is free before that would expire.
    await new Lock(other.zk!, '/lock').acquire({ timeout: 5000 })
    await fleet.settle('A6')
    await fleet.pass(2000)
    await others.publish('news', 'hello')
    await fleet.pass(100)
    expect(messages.at(-1)).to.include({ value: 'hello' })
  })

  story('waits longer each time that it is left out again', async fleet => {
    const [only] = (await fleet.begin(1)) as [Instance]
    fleet.trouble('each peer is left out')
    for (const end = fleet.time.now() + 60_000; fleet.time.now() < end; await fleet.pass(50))
      if (only.serves) leaveOut(only)
    expect(only.machine.starts).to.be.within(5, 10)
    await fleet.takeWrites('A6', [only])
  })

  for (const afterMs of [0, 50, 1000])
    story(`stops at a signal ${afterMs} ms later`, async fleet => {
      const [only] = (await fleet.begin(1)) as [Instance]
      fleet.failStore(storeFaults.down)
      leaveOut(only)
      await fleet.pass(afterMs)
      void only.stop()
      await fleet.until('R3', () => only.running && 'it still runs', 500)
    })

  story('ends its client at a real mismatch', async fleet => {
    const [only] = (await fleet.begin(1)) as [Instance]
    const { signal } = only.zk!
    only.machine.host!.fail('ENSEMBLE_MISMATCH', 'it belongs to another fleet')
    await fleet.until('R3', () => only.running && 'it still runs', 500)
    expect(signal.reason.code).to.equal('ENSEMBLE_MISMATCH')
  })
})
