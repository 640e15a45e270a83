/** Mutants of the bus, and the rows that they break. */

import { encodeFrame, Type } from '../../../lib/recipes/bus/frames.ts'
import { Link } from '../../../lib/recipes/bus/link.ts'
import { Requests } from '../../../lib/recipes/bus/requests.ts'
import { Route } from '../../../lib/recipes/bus/route.ts'
import { Share } from '../../../lib/recipes/bus/share.ts'
import { Subscriptions } from '../../../lib/recipes/bus/subscriptions.ts'
import { Partition } from '../../../lib/recipes/groups/partition.ts'
import type { Lease } from '../../../lib/recipes/index.ts'
import { every } from '../host/mutants/host-mutant.ts'
import { replaceMethod } from '../mutants/mutant.ts'
import type { RecipeMutant } from './recipe-scenario.ts'

const broadcasts = { rows: ['K15'], scenario: { recipes: ['bus'] } }
const owners = { rows: ['K16'], scenario: { recipes: ['bus-owners'] } }

/** Changes what a partition runs for each share. */
function replaceWork(change: (work: (lease: Lease) => unknown, lease: Lease) => unknown): () => void {
  return replaceMethod(Partition.prototype, 'run', run => {
    return function (this: Partition, work, options) {
      this.beforeRelease = undefined
      return run.call(this, (lease, share) => change(given => work(given, share), lease), options)
    }
  })
}

export const busMutants: readonly RecipeMutant[] = [
  {
    ...broadcasts,
    name: 'a bus sends a message after the next one',
    apply() {
      const [now, held] = [every(20), new WeakMap<Link, Uint8Array[]>()]
      return replaceMethod(Link.prototype, 'offer', offer => {
        return function (this: Link, frame) {
          const frames = [frame, ...(held.get(this) ?? [])]
          held.set(this, now() ? frames.splice(0) : [])
          return frames.every(each => offer.call(this, each))
        }
      })
    },
  },
  {
    ...broadcasts,
    name: 'a bus does not report the messages that did not fit into a queue',
    apply: () =>
      replaceMethod(Link.prototype, 'send', send => {
        return function (this: Link, frame) {
          send.call(this, frame[0] === Type.GAP ? encodeFrame(0) : frame)
        }
      }),
  },
  {
    ...broadcasts,
    name: 'a bus reports a broken link only when it breaks, and not when it is back',
    apply: () =>
      replaceMethod(Subscriptions.prototype, 'frame', frame => {
        return function (this: Subscriptions<unknown>, link, given) {
          frame.call(this, link, given.type === Type.SUBSCRIBED ? { ...given, payload: null } : given)
        }
      }),
  },
  {
    ...broadcasts,
    name: 'a bus does not report an instance that has gone without a link',
    scenario: { recipes: ['bus'], faultEveryMs: 600, faults: ['partition', 'crashSilently'] },
    apply() {
      const { missed } = Subscriptions.prototype
      const undoMissed = replaceMethod(Subscriptions.prototype, 'missed', () => () => undefined)
      // Its only gap comes when the link breaks.
      const undoUnlinked = replaceMethod(Subscriptions.prototype, 'unlinked', unlinked => {
        return function (this: Subscriptions<unknown>, link, saidBye) {
          unlinked.call(this, link, saidBye)
          if (!saidBye) missed.call(this)
        }
      })
      return () => {
        undoMissed()
        undoUnlinked()
      }
    },
  },
  {
    ...owners,
    name: 'a bus repeats a request after a broken link',
    apply: () =>
      replaceMethod(Requests.prototype, 'unlinked', unlinked => {
        return function (this: Requests<unknown>, link) {
          unlinked.call(this, link, true)
        }
      }),
  },
  {
    ...owners,
    name: 'a bus passes a key on while its handlers run',
    apply: () => replaceMethod(Share.prototype, 'add', () => () => undefined),
  },
  {
    ...owners,
    name: 'a bus repeats the requests that came back in another order',
    apply: () =>
      replaceMethod(Route.prototype, 'retry', retry => {
        return function (this: Route, request) {
          retry.call(this, Object.assign(request, { number: -request.number }))
        }
      }),
  },
  {
    ...owners,
    name: 'a bus handles requests after the end of their lease',
    apply: () => replaceWork((work, lease) => void work({ ...lease, signal: new AbortController().signal } as Lease)),
  },
]
