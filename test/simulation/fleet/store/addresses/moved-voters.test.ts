/** Voters with disks that are killed, and return at new addresses. */
import { expect } from 'chai'
import { decodeRecord, encodeRecord } from '../../../../../lib/fleet/store/record.ts'
import { bootstrapIdField } from '../../../../../lib/model/members/lineage.ts'
import { storeKeysOf } from '../../../../../lib/platform/auth/store-keys.ts'
import { NEVER_ABORTS } from '../../../../../lib/platform/waits.ts'
import { EncryptedStore } from '../../../../../lib/store/encrypted-store.ts'
import { VirtualClock } from '../../../../support/virtual-clock.ts'
import { type Instance, SECRET } from '../instance.ts'
import type { Setting } from '../setting.ts'
import { storeRun } from '../store-run.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { isRecordWrite, RECORD, storeFaults } from '../virtual-store.ts'

function story(name: string, setting: Partial<Setting>, play: (fleet: StoredFleet) => Promise<void>): void {
  it(name, async () => {
    const run = await storeRun(
      { name: `E13: ${name}`, setting: { hasDisks: true, addresses: 'new', ...setting }, play },
      1,
    )
    expect(run.violation, run.violation?.message).to.equal(undefined)
  })
}

async function restart(fleet: StoredFleet, killed: readonly Instance[], returning = killed): Promise<void> {
  for (const each of killed) each.kill()
  fleet.writes.mayLoseFrom = Number.POSITIVE_INFINITY
  await fleet.pass(2000)
  for (const each of returning) each.start()
}

async function goesOn(fleet: StoredFleet): Promise<void> {
  await fleet.takeWrites('E13', fleet.wanted, 30_000)
  fleet.hasHadEnsembles('E13', 1)
}

/** Counts from this call. */
function recordWritesOf({ store }: StoredFleet, { machine }: Instance): () => number {
  const from = store.written.length
  return () => store.written.slice(from).filter(call => call.machine === machine && isRecordWrite(call)).length
}

describe('voters that return at new addresses', function () {
  this.timeout(120_000)

  for (const [setting, tag] of [
    [{ proof: 'locks' }, ' @long'],
    [{ proof: 'locks', addresses: 'pool' }, ''],
    [{ proof: 'kubelet' }, ' @long'],
    [{ proof: 'none' }, ' @long'],
    [{ proof: 'none', storeLeaseMs: 20_000 }, ''],
  ] as const)
    story(`find each other, and keep every write: ${JSON.stringify(setting)}${tag}`, setting, async fleet => {
      await restart(fleet, await fleet.begin(4))
      await goesOn(fleet)
    })

  story('go on as two of three, and the third finds them later', {}, async fleet => {
    const all = await fleet.begin(3)
    const { leader, followers } = fleet
    await restart(fleet, all, followers)
    await goesOn(fleet)
    leader.start()
    await goesOn(fleet)
  })

  story('find each other once the store takes writes again', {}, async fleet => {
    const all = await fleet.begin(3)
    await restart(fleet, all)
    await fleet.pass(1500)
    fleet.failStore(storeFaults.refusing)
    fleet.writes.mayLoseFrom = Number.POSITIVE_INFINITY
    await fleet.wait('E13', all, 10_000)
    fleet.heal()
    await goesOn(fleet)
  })

  story('do not write over a record that was rolled back', { proof: 'none' }, async fleet => {
    const all = await fleet.begin(3)
    const old = fleet.store.objects.get(RECORD)!
    await restart(fleet, all)
    await fleet.pass(1500)
    fleet.store.objects.set(RECORD, old)
    const written = all.map(each => recordWritesOf(fleet, each))
    await fleet.pass(20_000)
    expect(written.map(count => count())).to.eql([0, 0, 0])
  })

  story('do not write into the record of another ensemble', { proof: 'none' }, async fleet => {
    const all = await fleet.begin(3)
    await restart(fleet, all)
    // They have registered, and find the other record only when they are about to write their addresses.
    await fleet.until('E13', () => !all.every(({ machine }) => machine.host?.store) && 'they do not open')
    for (const each of all) fleet.cutOff(each)
    const keys = storeKeysOf([SECRET])
    const store = new EncryptedStore(fleet.store.adapter(all[0]!.machine), {
      secrets: () => keys,
      clock: new VirtualClock(),
    })
    const { data, version } = (await store.read(RECORD, NEVER_ABORTS))!
    const record = decodeRecord(data)!
    const list = { ...record.list, ...bootstrapIdField('f'.repeat(32)) }
    await store.write(
      RECORD,
      encodeRecord({ ...record, list, generation: record.generation + 1 }),
      version,
      NEVER_ABORTS,
    )
    const written = all.map(each => recordWritesOf(fleet, each))
    await fleet.pass(20_000)
    expect(written.map(count => count())).to.eql([0, 0, 0])
  })

  story('write their address once while they are cut off from a leader', {}, async fleet => {
    await fleet.begin(3)
    const moved = fleet.followers[0]!
    const written = recordWritesOf(fleet, moved)
    await restart(fleet, [moved])
    fleet.cutOff(moved)
    await fleet.pass(30_000)
    expect(written(), 'its process and its address').to.equal(2)
  })

  for (const [who, setting] of [
    ['a lone survivor', {}],
    ['a voter at its listed address', { addresses: 'own', proof: 'none' }],
  ] as const)
    story(`${who} writes only its process`, setting, async fleet => {
      const all = await fleet.begin(3)
      const written = recordWritesOf(fleet, all[0]!)
      await restart(fleet, all, all.slice(0, 1))
      await fleet.pass(20_000)
      expect(written()).to.equal(1)
    })
})
