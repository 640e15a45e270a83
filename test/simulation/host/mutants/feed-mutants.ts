/** Mutants of change feeds, and of reads with `fresh` or `atLeast`. */
import { Session } from '../../../../lib/client/session/session.ts'
import { RecentTxns } from '../../../../lib/host/feeds/log-replay.ts'
import { LoggedValues } from '../../../../lib/host/feeds/logged-values.ts'
import { Subscription } from '../../../../lib/host/feeds/subscription.ts'
import { SubtreeFeeds } from '../../../../lib/host/feeds/subtree-feeds.ts'
import { DONE } from '../../../../lib/model/messages/response.ts'
import { ZERO, zxid } from '../../../../lib/model/zxid.ts'
import { replaceMethod } from '../../mutants/mutant.ts'
import { type HostScenarioChange, snapshots } from '../host-scenario.ts'
import { every, type HostMutant } from './host-mutant.ts'

const followed: HostScenarioChange = { feeds: true, voters: 3, clients: 5, roaming: 0, logEntriesKept: 100 }
/** Applications come back again and again, and read what they missed from the log. */
const restarted: HostScenarioChange = { ...followed, faultEveryMs: 300, faults: ['crash'], durationMs: 6000 }
/** Replicas lag behind what their leader has committed. */
const lagging: HostScenarioChange = {
  freshReads: true,
  voters: 3,
  clients: 5,
  pipelining: 8,
  faultEveryMs: 150,
  faults: ['clog'],
}

export const feedMutants: readonly HostMutant[] = [
  {
    name: 'a feed misses the first txn after those that it reads from the log',
    rows: ['W11'],
    scenario: restarted,
    apply: () =>
      replaceMethod(RecentTxns.prototype, 'after', after => {
        return function (this: RecentTxns, at) {
          return after.call(this, at)?.slice(1)
        }
      }),
  },
  {
    name: 'a feed is told twice of the last txn that it reads from the log',
    rows: ['W11'],
    scenario: restarted,
    apply: () =>
      replaceMethod(Subscription.prototype, 'replayed', replayed => {
        return function (this: Subscription, list, at) {
          replayed.call(this, [...list, ...list.slice(-1)], at)
        }
      }),
  },
  {
    name: 'a feed is told of two txns in the wrong order',
    rows: ['W11'],
    scenario: followed,
    apply: () => {
      const now = every(5)
      return replaceMethod(SubtreeFeeds.prototype, 'applied', applied => {
        let held: Parameters<typeof applied>[0] | undefined
        return function (this: SubtreeFeeds, txn) {
          if (held === undefined && now()) {
            held = txn
            return
          }
          applied.call(this, txn)
          if (held !== undefined) applied.call(this, held)
          held = undefined
        }
      })
    },
  },
  {
    name: 'a feed is told of each step of a multi by itself',
    rows: ['W12'],
    scenario: followed,
    apply: () =>
      replaceMethod(Subscription.prototype, 'take', take => {
        return function (this: Subscription, change, proposal) {
          take.call(this, change, { ...proposal, zxid: { ...proposal.zxid } })
        }
      }),
  },
  {
    name: 'a feed takes a value that the log no longer has for an empty one',
    rows: ['W11'],
    scenario: { ...restarted, logEntriesKept: 10, checkpointLogBytes: 1024 },
    apply: () =>
      replaceMethod(LoggedValues.prototype, 'find', find => {
        return async function (this: LoggedValues, wanted) {
          await find.call(this, wanted)
          for (const { change } of wanted) change.previous ??= null
        }
      }),
  },
  {
    name: 'the snapshot of a feed is older than its zxid says',
    rows: ['W11', 'W13'],
    scenario: followed,
    apply: () =>
      replaceMethod(Subscription.prototype, 'snapshot', snapshot => {
        return function (this: Subscription, { tree, time, zxid: { epoch, counter } }, why) {
          snapshot.call(this, { tree, time, zxid: zxid(epoch, counter + 1) }, why)
        }
      }),
  },
  {
    name: 'a feed does not hear that a snapshot has replaced the replica',
    rows: ['W11'],
    scenario: { ...snapshots, feeds: true },
    apply: () =>
      replaceMethod(SubtreeFeeds.prototype, 'followed', followed => {
        return function (this: SubtreeFeeds) {
          followed.call(this, false)
        }
      }),
  },
  {
    name: 'a fresh read asks the own replica only',
    rows: ['C21'],
    scenario: lagging,
    apply: () => withoutSync(scope => scope),
  },
  {
    name: 'a read is answered before the replica has what it names',
    rows: ['C22'],
    scenario: lagging,
    apply: () => withoutSync(({ accept: _, ...scope }) => scope),
  },
]

/** Fresh reads send a sync without a path. It succeeds at once. */
function withoutSync(change: (scope: Parameters<Session['request']>[2]) => Parameters<Session['request']>[2]) {
  return replaceMethod(Session.prototype, 'request', request => {
    const local: typeof request = function (this: Session, asked, path, scope, read) {
      if (asked.kind !== 'sync' || path !== undefined)
        return request.call(this, asked, path, change(scope), read) as never
      return Promise.resolve(read({ zxid: ZERO, response: DONE })) as never
    }
    return local as never
  })
}
