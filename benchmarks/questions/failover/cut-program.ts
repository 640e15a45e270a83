/**
 * The trials with a leader that is cut off. Started by failover.ts, inside namespaces that end with this process.
 * Each server has a network namespace of its own on one bridge. The cut takes the leader's interface off the bridge.
 */
import { isolate, joinMembersNetwork, namespaces, prepareInside } from '../../../test/faults/network/namespaces.ts'
import { Contest, type ContestOptions } from '../../contest.ts'
import type { Contestant } from '../../contestants.ts'
import { Elections } from '../../elections.ts'
import { THREE_VOTERS } from '../../ensembles/ensemble.ts'
import { monotonicMs } from '../../machine.ts'
import type { Fault } from './faults.ts'
import { runTrials, type Trials } from './trials.ts'

export interface CutJob extends Omit<ContestOptions, 'progress' | 'elections' | 'lineUp'> {
  readonly what: string
}

export type CutMessage =
  | { readonly kind: 'progress' | 'election'; readonly text: string }
  | { readonly kind: 'trials'; readonly trials: Trials }

const PRODUCTS: readonly Contestant[] = ['serve', 'ZooKeeper', 'etcd']
const memberOf = (who: Contestant, server: number) => PRODUCTS.indexOf(who) * THREE_VOTERS.voters + server + 1
const send = (message: CutMessage) => new Promise(resolve => process.send!(message, resolve))

const cut: Fault = async (ensemble, server, who) => {
  const at = monotonicMs()
  const rejoin = isolate(memberOf(who, server))
  return {
    at,
    end() {
      // In this order, the others see the old connections close.
      rejoin()
      return ensemble.kill(server)
    },
  }
}

const { what, ...options } = JSON.parse(process.argv[2]!) as CutJob
prepareInside()
const network = await namespaces(PRODUCTS.length * THREE_VOTERS.voters)
joinMembersNetwork()
const contest = await Contest.open(
  {
    ...options,
    progress: text => void send({ kind: 'progress', text }),
    elections: new Elections(text => send({ kind: 'election', text })),
  },
  THREE_VOTERS,
  who => ({
    address: server => network.listen(memberOf(who, server)).host!,
    prefix: server => network.prefix(memberOf(who, server)),
  }),
)
await send({ kind: 'trials', trials: await runTrials(contest, what, cut) })
process.exit()
