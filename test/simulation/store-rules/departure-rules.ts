/** When the record drops the process of a member that has left. */
import { openClient } from '../../../lib/client/client.ts'
import { processIn } from '../../../lib/fleet/store/record.ts'
import type { Instance } from '../fleet/store/instance.ts'
import type { StoredFleet } from '../fleet/store/stored-fleet.ts'
import { entryOf, RULE, type RuleRun, type RuleTest, type RuleTests } from './rule-test.ts'

const STOP = 'lib/host/members/graceful-stop.ts'
const CHANNELS = 'lib/host/clients/local-channel.ts'
const inPods = { proof: 'kubelet' } as const

/** The kubelet deletes a terminating pod as soon as its container has ended, so the leader never reads that status. */
async function deletePod(fleet: StoredFleet, instance: Instance): Promise<void> {
  await instance.stop()
  fleet.store.deleteByForce(instance.machine)
}

function crashAfterRollout(instances: number, atOnce: number): RuleTest {
  return {
    when: `a rollout of ${instances} pods, ${atOnce} at a time`,
    instances,
    setting: inPods,
    mutant: [{ file: 'lib/host/members/departures.ts', from: 'this.released.add(released)', to: 'void 0' }],
    async play(fleet, run) {
      fleet.application.isIdle = false
      for (const old = fleet.wanted; old.length > 0;) {
        const added = fleet.add(atOnce)
        await run.until('the new pods serve', () => added.every(({ serves }) => serves))
        await Promise.all(old.splice(0, atOnce).map(each => deletePod(fleet, each)))
      }
      await fleet.pass(500)
      for (const each of fleet.wanted) each.kill()
      await fleet.takeWrites(RULE, fleet.add(1), 5000)
    },
  }
}

/** The peer leaves and goes on running, as between the two halves of `leave()`. */
async function leave(instance: Instance, run: RuleRun): Promise<() => boolean> {
  const { incarnation } = entryOf(instance)
  await instance.machine.host!.gracefulStop.leave(2000)
  return () => processIn(run.record, incarnation) === undefined
}

export const departureRules = {
  'A37: a restore does not wait for a process that has reported the end of its leases': [
    crashAfterRollout(2, 1),
    crashAfterRollout(4, 4),
  ],

  'A37: a process reports the end of its leases only if it can hold none': [
    {
      when: 'a blocked client is still attached',
      instances: 2,
      setting: inPods,
      mutant: [{ file: CHANNELS, from: 'this.#ofApplication.size === 0', to: 'true' }],
      async play(fleet, run) {
        const blocked = fleet.followers[0]!
        blocked.block()
        await run.never('the record drops its process', await leave(blocked, run), 3000)
      },
    },
    {
      when: 'a holder is between two attachments',
      instances: 2,
      setting: inPods,
      mutant: [{ file: STOP, from: '.some(hasLease)', to: '.some(() => false)' }],
      async play(fleet, run) {
        const holder = fleet.followers[0]!
        await holder.zk!.create('/held', undefined, { ephemeral: true })
        holder.block()
        const { channels } = holder.machine.host!.parts
        for (let client = 1; channels.size > 0; client++)
          channels.perform({ kind: 'detachClient', client: client as never, code: 'CONNECTION_LOSS' })
        await run.never('the record drops its process', await leave(holder, run), 3000)
      },
    },
    {
      when: 'a client opens after the report',
      instances: 2,
      setting: inPods,
      mutant: [{ file: CHANNELS, from: 'isOfApplication && this.#refusesApplication', to: 'false' }],
      async play(fleet) {
        const host = fleet.leader.machine.host!
        void fleet.leader.stop()
        await fleet.ends(() => host.departure!.own?.released === undefined && 'no report', 5000, 1)
        const zk = await openClient(host.channel(), {}, fleet.random).catch(() => undefined)
        fleet.check(RULE, zk !== undefined && 'the client gets a session')
      },
    },
  ],
} satisfies RuleTests
