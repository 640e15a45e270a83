/** The requests that may be worse than in a release. Each entry has its reason, and limits how much worse. */
import type { Kind } from './requests.ts'
import type { Figures } from './run-service.ts'
import type { Load, Service } from './service.ts'

export interface Finding {
  readonly release: string
  readonly service: Service
  readonly load: Load
  readonly ours: Figures
  readonly former: Figures
}

interface TradeOff {
  readonly name: string
  readonly release: string
  readonly reason: string
  covers(finding: Finding): boolean
}

const WITH_TURNS: readonly Kind[] = ['update', 'transfer', 'sale', 'refund', 'update in a lock', 'report', 'order']

/** The request takes turns, its p90 is at most twice the former plus `ms`, and at most `failed` more calls fail. */
function isWithin({ load, ours, former }: Finding, ms: number, failed: number): boolean {
  const mayFail = load.timeoutMs < 1000 ? failed : 0
  return WITH_TURNS.includes(load.kind) && ours.p90Ms <= 2 * former.p90Ms + ms && ours.failed <= former.failed + mayFail
}

const TRADE_OFFS: readonly TradeOff[] = [
  {
    name: 'reader of many busy znodes',
    release: '0.7',
    reason:
      'A transaction that only reads more than four busy znodes gets its turn at them after six losses. ' +
      'In 0.7 it got one after two, and stalled all writers again and again.',
    covers: found =>
      found.load.kind === 'report' && found.service.keys > 4 && isWithin(found, 40 * (found.load.workMs + 5), 0),
  },
  {
    name: 'dead caller in a burst',
    release: '0.6',
    reason:
      'An instance that dies in a burst leaves several tickets. Each holds up the backlog for about 100 ms, and calls ' +
      'with a short timeout fail meanwhile.',
    covers: found =>
      found.service.event === 'follower dies in a burst' && isWithin(found, 400, found.load.perSecond / 2),
  },
  {
    name: 'slow neighbour',
    release: '0.6',
    reason: 'Quick calls wait for the turn of a slow function. In 0.6, that function lost for as long as they came.',
    covers: found =>
      found.service.loads.some(
        ({ kind, workMs }) =>
          WITH_TURNS.includes(kind) && workMs > found.load.workMs && isWithin(found, 3 * workMs, found.ours.count / 5),
      ),
  },
  {
    name: 'backlog in order',
    release: '0.6',
    reason:
      'A turn costs two more round trips, and new calls wait behind a backlog. In 0.6, the instance of the leader ' +
      'won each race, and could starve the others.',
    covers: found => /burst|bulk/.test(found.service.event) && isWithin(found, 200, found.ours.count / 4),
  },
]

export function tradeOffFor(finding: Finding): TradeOff | undefined {
  return TRADE_OFFS.find(({ release, covers }) => release === finding.release && covers(finding))
}
