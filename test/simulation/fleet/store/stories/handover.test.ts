/** Writes pause from the stop of a leader until its successor has stored one. Each call to the store adds to that. */
import { expect } from 'chai'
import { decodeRecord } from '../../../../../lib/fleet/store/record.ts'
import { storeKeysOf } from '../../../../../lib/platform/auth/store-keys.ts'
import { decrypt } from '../../../../../lib/store/object-cipher.ts'
import { SECRET } from '../instance.ts'
import { storeRun } from '../store-run.ts'
import { BACKUP_MS, type StoredFleet } from '../stored-fleet.ts'
import { type Call, RECORD } from '../virtual-store.ts'

const isComparison = ({ name }: Call) => name.startsWith('nonce')
const isQuestion = ({ kind }: Call) => kind === 'stateOf'

/** After this time, the followers have forgotten the paths of the inline changes. */
const FORGOTTEN_MS = 50_000

/** The calls of the instances that stay, until the first write after the stop is confirmed, and in the next 2 s. */
async function replace(role: 'leader' | 'follower', idleMs = 3000): Promise<{ before: Call[]; after: Call[] }> {
  const calls = { before: [] as Call[], after: [] as Call[] }
  const play = async (fleet: StoredFleet) => {
    await fleet.begin(3)
    fleet.application.isIdle = true
    const [stays, other] = fleet.followers
    const zk = await stays!.machine.client<Uint8Array>({})
    await zk.create('/large', fleet.random.bytes(50_000))
    await fleet.pass(2 * BACKUP_MS)
    await zk.create('/inline')
    await fleet.pass(2 * BACKUP_MS)
    const [added] = fleet.add(1)
    await fleet.until('A17', () => !added!.serves && 'the new instance does not serve')
    await fleet.pass(idleMs)
    const stops = role === 'leader' ? fleet.leader : other!
    let into = calls.before
    fleet.store.faults.add(call => void (call.machine !== stops.machine && into.push(call)))
    await fleet.stop([stops])
    await zk.create('/first')
    into = calls.after
    await fleet.pass(2000)
    into = []
  }
  const { violation } = await storeRun({ name: 'a step of a rollout', setting: { proof: 'locks' }, play }, 1)
  expect(violation?.message ?? '').to.equal('')
  return calls
}

describe('a step of a rollout', function () {
  this.timeout(60_000)

  it('lets the new leader store its first group by one write of the index', async () => {
    const { before } = await replace('leader', FORGOTTEN_MS)
    const written = before.filter(({ kind, name }) => kind === 'write' && name.startsWith('backup'))
    expect(written.map(({ name }) => name)).to.eql(['backup'])
  })

  for (const role of ['leader', 'follower'] as const) {
    it(`asks the platform nothing about a ${role} that has left, while writes wait`, async () =>
      expect((await replace(role)).before.filter(isQuestion)).to.have.length(0))

    it(`compares the stores only after the writes that waited for a ${role}`, async () => {
      const { before, after } = await replace(role)
      expect([before.some(isComparison), after.some(isComparison)]).to.eql([false, true])
    })
  }

  it('leaves no former member in the record if the processes have no ids', async () => {
    let listed = 0
    const play = async (fleet: StoredFleet) => {
      // Only a member without a lease reports their end.
      fleet.application.hold = () => new Promise(() => {})
      await fleet.begin(3)
      fleet.application.isIdle = true
      for (const follower of fleet.followers) {
        fleet.add(1)
        await fleet.pass(5000)
        await fleet.stop([follower])
      }
      await fleet.pass(120_000)
      const object = decrypt(RECORD, fleet.store.objects.get(RECORD)!.data, storeKeysOf([SECRET]), [])
      if (object.kind === 'intact') listed = decodeRecord(object.data)!.processes.length
    }
    const { violation } = await storeRun({ name: 'no ids', setting: { proof: 'none', storeLeaseMs: 20_000 }, play }, 1)
    expect([violation?.message, listed]).to.eql([undefined, 3])
  })
})
