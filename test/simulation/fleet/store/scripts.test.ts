/** A script beside the service has its session at the service's peer, and its leases outlive that process. */
import { expect } from 'chai'
import { withoutStoreWait } from '../../../../lib/client/calls/recipe-calls.ts'
import { openClient } from '../../../../lib/client/client.ts'
import { clientAccess } from '../../../../lib/host/peer.ts'
import { type Story, storeRun } from './store-run.ts'
import type { StoredFleet } from './stored-fleet.ts'
import { storeFaults } from './virtual-store.ts'

const SESSION_MS = 20_000
const DATA = Uint8Array.of(1)

async function beginWithScript(fleet: StoredFleet) {
  const [service] = await fleet.begin(1)
  const channel = clientAccess.get(service!.zk!.peer as never)!.channel(false)
  return { service: service!, script: await openClient(channel, { sessionTimeoutMs: SESSION_MS }, fleet.random) }
}

const stories: Story[] = [
  {
    name: 'A10: delays a restore by its session timeout, from its first ephemeral znode on',
    async play(fleet) {
      const { service, script } = await beginWithScript(fleet)
      await script.create('/held', DATA, { ephemeral: true })
      service.kill()
      const next = fleet.add(1)
      await fleet.wait('A10', next, SESSION_MS)
      await fleet.takeWrites('A10', next, 15_000)
    },
  },
  {
    name: 'A10: delays no restore once it has ended',
    async play(fleet) {
      const { service, script } = await beginWithScript(fleet)
      await script.create('/held', DATA, { ephemeral: true })
      await script.close()
      await fleet.pass(3000)
      service.kill()
      await fleet.takeWrites('A10', fleet.add(1), 8000)
    },
  },
  {
    name: 'A10: waits for a store that is down only with an ephemeral znode, and gets its answers in order',
    async play(fleet) {
      const script = withoutStoreWait((await beginWithScript(fleet)).script)
      fleet.failStore(storeFaults.refusing)
      await script.create('/plain', DATA)
      const answered: number[] = []
      const calls = [script.create('/held', DATA, { ephemeral: true }), script.set('/plain', DATA)]
      for (const [index, call] of calls.entries()) void call.then(() => answered.push(index))
      await fleet.pass(3000)
      expect(answered).to.deep.equal([])
      fleet.heal()
      await fleet.pass(2000)
      expect(answered).to.deep.equal([0, 1])
    },
  },
]

describe('a script beside a service with a store', function () {
  this.timeout(120_000)

  for (const story of stories)
    it(story.name, async () => expect((await storeRun(story, 1)).violation?.message).to.equal(undefined))
})
