/**
 * Mutants of clients and recipes, and the rows that they break.
 * Recipes are functions, which cannot be replaced. So most mutants change what a recipe gets from its client.
 */
import { filter, map } from 'rxjs'
import { CHILDREN_AT } from '../../../lib/client/calls/recipe-calls.ts'
import { type Created, type MultiOp, op } from '../../../lib/client/calls/transaction.ts'
import { Client } from '../../../lib/client/client.ts'
import type { SubtreeZnode } from '../../../lib/client/streams/streams.ts'
import { Watches } from '../../../lib/client/streams/watches.ts'
import type { CallOptions } from '../../../lib/client/values/client-options.ts'
import { LocalLeases } from '../../../lib/core/session/local-leases.ts'
import { hasCode, ZooKeeperError } from '../../../lib/model/errors.ts'
import { SuspendAwareClock } from '../../../lib/platform/suspend-aware-clock.ts'
import { aborted } from '../../../lib/platform/waits.ts'
import { IdBlocks } from '../../../lib/recipes/counters/id-blocks.ts'
import { KnownContenders } from '../../../lib/recipes/lease/known-contenders.ts'
import { Lease } from '../../../lib/recipes/lease/lease.ts'
import { PerPath } from '../../../lib/recipes/lease/per-path.ts'
import { InstanceCalls } from '../../../lib/recipes/rate-limiter/memory/instance-calls.ts'
import { TokenStore } from '../../../lib/recipes/rate-limiter/token-store.ts'
import { RequestedRun } from '../../../lib/recipes/schedule/requested-run.ts'
import { ScheduleExpression } from '../../../lib/recipes/schedule/schedule-expression.ts'
import { isTriggered, shownState } from '../../../lib/recipes/schedule/schedule-state.ts'
import { RunRequests } from '../../../lib/recipes/schedule/schedule-trigger.ts'
import { StateWriter } from '../../../lib/recipes/schedule/state-writer.ts'
import { Topic } from '../../../lib/recipes/topic/topic.ts'
import { ObservableWork } from '../../../lib/recipes/work/observable-work.ts'
import { channelLeaseMutants } from '../channels/channel-mutants.ts'
import { every } from '../host/mutants/host-mutant.ts'
import { replaceMethod } from '../mutants/mutant.ts'
import { busMutants } from './bus-mutants.ts'
import { queueMutants } from './queue-mutants.ts'
import type { RecipeMutant, RecipeScenarioChange } from './recipe-scenario.ts'

const lock: RecipeScenarioChange = { recipes: ['lock'] }

/** By how much a mutant overestimates the lease of a session. */
const TRUSTING_MS = 1500

/** Changes the steps of every `multi`, or leaves them out. */
function replaceSteps(change: (step: MultiOp<unknown>) => MultiOp<unknown> | undefined): () => void {
  return replaceMethod(Client.prototype as Client<unknown>, 'multi', multi => {
    return function (this: Client<unknown>, steps: readonly MultiOp<unknown>[], options?: CallOptions) {
      return multi.call(
        this,
        steps.flatMap(step => change(step) ?? []),
        options,
      )
    } as typeof multi
  })
}

/** Changes the answer to every `multi`. */
function replaceAnswers(change: (answer: Promise<unknown>) => Promise<unknown>): () => void {
  return replaceMethod(Client.prototype as Client<unknown>, 'multi', multi => {
    return function (this: Client<unknown>, steps: readonly MultiOp<unknown>[], options?: CallOptions) {
      return change(multi.call(this, steps, options))
    } as typeof multi
  })
}

/** Changes every third list of children that a client reads. */
function replaceMembers(change: (names: readonly string[]) => string[]): () => void {
  const now = every(3)
  return replaceMethod(Client.prototype, 'getChildren', getChildren => {
    return async function (this: Client, path, options) {
      const names = await getChildren.call(this, path, options)
      return now() ? change(names) : names
    }
  })
}

/** Work is still unsubscribed at a stop, and when its subscriber leaves. */
function ignoreLosses(): () => void {
  const isLoss = (reason: unknown): boolean => hasCode(reason, 'LEASE_LOST')
  const whyEnded = Object.getOwnPropertyDescriptor(Lease.prototype, 'whyEnded')!
  Object.defineProperty(Lease.prototype, 'whyEnded', {
    get() {
      const reason = whyEnded.get!.call(this)
      return isLoss(reason) ? undefined : reason
    },
  })
  const undo = replaceMethod(ObservableWork.prototype, 'cancelAt', cancelAt => {
    return function (this: ObservableWork, signal, graceMs, late) {
      const stop = new AbortController()
      void aborted(signal).then(() => isLoss(signal.reason) || stop.abort(signal.reason))
      cancelAt.call(this, stop.signal, graceMs, late)
    }
  })
  return () => {
    undo()
    Object.defineProperty(Lease.prototype, 'whyEnded', whyEnded)
  }
}

export const recipeMutants: readonly RecipeMutant[] = [
  ...channelLeaseMutants,
  ...busMutants,
  ...queueMutants,
  {
    name: 'lead$ ignores that its lease is lost',
    rows: ['K19'],
    scenario: { recipes: ['lead-stream'], voters: 3, faultEveryMs: 300, faults: ['isolateLeader', 'partition'] },
    apply: ignoreLosses,
  },
  {
    name: 'a fence belongs to the session and not to the grant',
    rows: ['K1'],
    scenario: lock,
    apply: () =>
      replaceAnswers(async answer =>
        ((await answer) as Created[]).map(({ path, stat }) => ({
          path,
          stat: { ...stat, czxid: BigInt.asUintN(50, stat.ephemeralOwner) },
        })),
      ),
  },
  {
    name: 'a lease ends some time after its session',
    rows: ['K2'],
    scenario: { ...lock, faultEveryMs: 300, faults: ['isolateLeader', 'partition'] },
    apply: () =>
      replaceMethod(LocalLeases.prototype, 'renew', renew => {
        return function (this: LocalLeases, session, at) {
          return renew.call(this, session, at + TRUSTING_MS)
        }
      }),
  },
  {
    name: 'a lease does not end while its machine sleeps',
    rows: ['K2'],
    scenario: { ...lock, sleeps: true, voters: 3, faults: [], durationMs: 10_000 },
    apply: () => replaceMethod(SuspendAwareClock.prototype, 'look', () => () => undefined),
  },
  {
    name: 'a contender overlooks the first in line now and then',
    rows: ['K3'],
    scenario: lock,
    apply: () => {
      const now = every(10)
      return replaceMethod(Client.prototype, 'getChildren', getChildren => {
        return async function (this: Client, path, options) {
          const names = await getChildren.call(this, path, options)
          const numbers = names.map(name => name.slice(-10)).sort()
          return now() ? names.filter(name => !name.endsWith(numbers[0]!)) : names
        }
      })
    },
  },
  {
    name: 'a semaphore overlooks its holders now and then',
    rows: ['K3'],
    scenario: { recipes: ['semaphore'] },
    apply: () => {
      const now = every(10)
      return replaceMethod(Client.prototype, 'children$', children$ => {
        return function (this: Client, path) {
          const all$ = children$.call(this, path)
          return now() ? all$.pipe(map(state => ({ ...state, children: [] }))) : all$
        }
      })
    },
  },
  {
    name: 'a contender overlooks those that came before the sequence wrapped',
    rows: ['K3'],
    scenario: { ...lock, firstSequence: 2 ** 31 - 3 },
    apply: () =>
      replaceMethod(Client.prototype, 'getChildren', getChildren => {
        return async function (this: Client, path, options) {
          const names = await getChildren.call(this, path, options)
          const wrapped = names.filter(name => name.includes('-lock--'))
          return wrapped.length > 0 ? wrapped : names
        }
      }),
  },
  {
    name: 'the places in line have random numbers',
    rows: ['K4'],
    scenario: lock,
    apply: () => {
      const now = every(7)
      let number = 0
      return replaceSteps(step => {
        if (step.kind !== 'create' || step.options.sequential !== true) return step
        number += now() ? -2 : 3
        const path = `${step.path}${String(number).padStart(10, '0')}`
        return { ...step, path, options: { ...step.options, sequential: false } }
      })
    },
  },
  {
    name: 'tryAcquire refuses without a sync',
    rows: ['K27'],
    scenario: {
      ...lock,
      clients: 2,
      pipelining: 1,
      voters: 5,
      networkMs: 10,
      faultEveryMs: undefined,
      durationMs: 60_000,
    },
    apply: () =>
      replaceMethod(PerPath.prototype, 'use', use => {
        return function (this: PerPath<unknown>, ...given: Parameters<typeof use>) {
          return (given[0].path === '/' ? Promise.resolve({}) : use.apply(this, given)) as Promise<never>
        }
      }),
  },
  {
    name: 'a semaphore without waiters takes permits by an old count',
    rows: ['K3'],
    scenario: { recipes: ['semaphore'] },
    apply: () => replaceSteps(step => (CHILDREN_AT in step.options ? { kind: 'check', path: '/', options: {} } : step)),
  },
  {
    name: 'a waiter misses the end of the one before it now and then',
    rows: ['K5'],
    scenario: lock,
    apply: () => {
      const now = every(5)
      return replaceMethod(Watches.prototype, 'event', event => {
        return function (this: Watches, received) {
          if (!now()) event.call(this, received)
        }
      })
    },
  },
  {
    name: 'a place is taken again when the answer is lost',
    rows: ['K5', 'K6'],
    scenario: { ...lock, faultEveryMs: 300, faults: ['moveSession', 'resetLink'] },
    apply: () =>
      replaceAnswers(answer =>
        answer.catch((error: unknown) => {
          if (!hasCode(error, 'CONNECTION_LOSS')) throw error
          throw new ZooKeeperError('CONNECTION_LOSS', 'the answer is forgotten')
        }),
      ),
  },
  {
    name: 'a waiter leaves its watches behind',
    rows: ['K6'],
    scenario: lock,
    apply: () =>
      replaceMethod(Watches.prototype, 'observe', observe => {
        return function (this: Watches, path, mode, observer) {
          observe.call(this, path, mode, observer)
          return () => undefined
        }
      }),
  },
  {
    name: 'a queue keeps no receipt of what is put',
    rows: ['K7'],
    scenario: { recipes: ['queue'], diskMs: 5, faultEveryMs: 30, faults: ['moveSession'] },
    apply: () => replaceSteps(step => (step.kind === 'delete' && step.path.includes('-items-') ? undefined : step)),
  },
  {
    name: 'an item stays locked when its taker dies',
    rows: ['K5', 'K7'],
    scenario: { recipes: ['queue'] },
    apply: () =>
      replaceSteps(step => (step.kind === 'create' && step.path.includes('/taken/') ? { ...step, options: {} } : step)),
  },
  {
    name: 'a member outlives its session now and then',
    rows: ['K8'],
    scenario: { recipes: ['group'] },
    apply: () => {
      const now = every(5)
      return replaceMethod(Client.prototype, 'create', create => {
        return function (this: Client, path, value, options) {
          const lasts = options?.ephemeral === true && now()
          return create.call(this, path, value, lasts ? { ...options, ephemeral: false } : options)
        }
      })
    },
  },
  {
    name: 'a member of a double barrier leaves though it sees others now and then',
    rows: ['K9'],
    scenario: { recipes: ['double-barrier'] },
    apply: () => replaceMembers(() => []),
  },
  {
    name: 'a double barrier counts a member that is not there now and then',
    rows: ['K9'],
    scenario: { recipes: ['double-barrier'] },
    apply: () => {
      const undoNames = replaceMembers(names => [...names, 'nobody'])
      const undoCount = replaceMethod(Client.prototype, 'exists', exists => {
        return async function (this: Client, path, options) {
          const stat = await exists.call(this, path, options)
          return stat && { ...stat, numChildren: stat.numChildren + 1 }
        }
      })
      return () => {
        undoNames()
        undoCount()
      }
    },
  },
  {
    name: 'a member that has left a partition keeps its part',
    rows: ['K5'],
    scenario: { recipes: ['partition'] },
    apply: () =>
      replaceMethod(Client.prototype, 'subtree$', subtree$ => {
        return function (this: Client, path) {
          const members = new Map<string, SubtreeZnode<Uint8Array>>()
          return subtree$.call(this, path).pipe(
            map(state => {
              for (const [znode, found] of state.znodes) if (znode.includes('/members/')) members.set(znode, found)
              return { ...state, znodes: new Map([...members, ...state.znodes]) }
            }),
          )
        }
      }),
  },
  {
    name: 'two parts of a latch that are done at once count as one',
    rows: ['K9'],
    scenario: { recipes: ['latch'] },
    apply: () => replaceSteps(step => (step.kind === 'set' ? { ...step, options: {} } : step)),
  },
  {
    name: 'a schedule forgets its last runs when its leader changes',
    rows: ['K10'],
    scenario: { recipes: ['schedule'] },
    apply: () =>
      replaceMethod(Client.prototype, 'get', get => {
        return async function (this: Client, path, options) {
          const read = await get.call(this, path, options)
          const state = JSON.parse(String(read.value))
          const value = JSON.stringify({ ...state, since: state.since - 2000, last: undefined })
          return { ...read, value: value as unknown as Uint8Array }
        }
      }),
  },
  {
    name: 'a new expression of a schedule also holds for the past',
    rows: ['K20'],
    scenario: { recipes: ['live-schedule'] },
    apply: () =>
      replaceMethod(ScheduleExpression.prototype, 'adopt', adopt => {
        return function (this: ScheduleExpression, saved, moment) {
          const adopted = adopt.call(this, saved, moment)
          return adopted && { ...adopted, missed: this.current.times.latest(saved.since, adopted.state.since) }
        }
      }),
  },
  {
    name: 'a new expression of a schedule drops a run that is due under both',
    rows: ['K20'],
    scenario: { recipes: ['live-schedule'] },
    apply: () =>
      replaceMethod(ScheduleExpression.prototype, 'adopt', adopt => {
        return function (this: ScheduleExpression, saved, moment) {
          const adopted = adopt.call(this, saved, moment)
          return adopted && { state: adopted.state }
        }
      }),
  },
  {
    name: 'the end of a run drops the requests that came during it',
    rows: ['K25'],
    scenario: { recipes: ['triggered-schedule'] },
    apply: () =>
      replaceMethod(StateWriter.prototype, 'save', save => {
        return function (this: StateWriter, state, deletion) {
          return save.call(this, state, state.running ? deletion : op.delete('/recipes/triggered-schedule/trigger'))
        }
      }),
  },
  {
    name: 'a triggered run takes the place of the next regular one',
    rows: ['K25'],
    scenario: { recipes: ['triggered-schedule'] },
    apply: () =>
      replaceMethod(StateWriter.prototype, 'save', save => {
        return function (this: StateWriter, state, deletion) {
          return save.call(this, deletion ? { ...state, since: state.running!.due + 2000 } : state, deletion)
        }
      }),
  },
  {
    name: 'the leader of a schedule overlooks requests',
    rows: ['K25'],
    scenario: { recipes: ['triggered-schedule'] },
    apply: () =>
      replaceMethod(RunRequests.prototype, 'isPending', isPending => {
        return async function (this: RunRequests) {
          await isPending.call(this)
          return false
        }
      }),
  },
  {
    name: 'a trigger that waits ends with any triggered run',
    rows: ['K33'],
    scenario: { recipes: ['awaited-run'] },
    apply: () =>
      replaceMethod(RequestedRun.prototype, 'outcomeIn', () => {
        return ({ state }) => (state?.last && isTriggered(state.last) ? shownState(state).last : undefined)
      }),
  },
  {
    name: 'processes that add to a counter at once overwrite each other',
    rows: ['K11'],
    scenario: { recipes: ['counter'] },
    apply: () => replaceSteps(step => (step.kind === 'set' ? { ...step, options: {} } : step)),
  },
  {
    name: 'blocks of ids overlap now and then',
    rows: ['K11'],
    scenario: { recipes: ['counter'] },
    apply: () => {
      const now = every(5)
      return replaceMethod(IdBlocks.prototype, 'take', take => {
        return async function (this: IdBlocks, size, signal) {
          return (await take.call(this, size, signal)) - (now() ? 1 : 0)
        }
      })
    },
  },
  {
    name: 'processes that take tokens at once overwrite each other',
    rows: ['K12'],
    scenario: { recipes: ['rate-limiter'] },
    apply: () => replaceSteps(step => (step.kind === 'set' ? { ...step, options: {} } : step)),
  },
  {
    name: 'a portion counts for a window from its write, and not from its last use',
    rows: ['K12'],
    scenario: { recipes: ['rate-limiter'] },
    apply: () =>
      replaceMethod(TokenStore.prototype, 'write', write => {
        return function (this: TokenStore, key, state, asked, ticket) {
          return write.call(this, key, state, asked && { ...asked, forMs: this.rate.windowMs }, ticket)
        }
      }),
  },
  {
    name: 'tokens are granted however late their answer is',
    rows: ['K12'],
    scenario: { recipes: ['rate-limiter'], diskMs: 20, faultEveryMs: 100, faults: ['pause', 'stall'] },
    apply: () =>
      replaceMethod(TokenStore.prototype, 'write', write => {
        return async function (this: TokenStore, key, state, asked, ticket) {
          return { ...(await write.call(this, key, state, asked, ticket)), sentAt: this.internals.clock.now() }
        }
      }),
  },
  {
    name: 'a limiter in memory does not announce itself on a new link',
    rows: ['K17'],
    scenario: { recipes: ['memory-limiter'], faultEveryMs: 300, faults: ['resetLink'] },
    apply: () => {
      const told = new WeakMap<InstanceCalls, Set<string>>()
      return replaceMethod(InstanceCalls.prototype, 'call', call => {
        return function (this: InstanceCalls, id: string, name: string, value?: unknown) {
          const ids = told.get(this) ?? new Set()
          if (name === 'joined' && ids.has(id)) return Promise.resolve(true) as never
          if (name === 'joined') told.set(this, ids.add(id))
          return call.call(this, id, name, value) as never
        }
      })
    },
  },
  {
    name: 'a topic keeps no receipt of what is published',
    rows: ['K13'],
    scenario: { recipes: ['topic'], diskMs: 5, faultEveryMs: 30, faults: ['moveSession'] },
    apply: () =>
      replaceSteps(step =>
        step.path.includes('/receipt-') ? { kind: 'check', path: '/recipes/topic', options: {} } : step,
      ),
  },
  {
    name: 'a subscriber is not told of a gap',
    rows: ['K13'],
    scenario: { recipes: ['topic'] },
    apply: () =>
      replaceMethod(Topic.prototype as Topic<unknown>, 'messages$', messages$ => {
        return function (this: Topic<unknown>, options) {
          return messages$.call(this, options).pipe(filter(({ type }) => type !== 'gap'))
        }
      }),
  },
  {
    name: 'a lock on several paths waits only at the first',
    rows: ['K14'],
    scenario: { recipes: ['multi-lock'] },
    apply: () => {
      const waited = new Set<bigint>()
      return replaceMethod(KnownContenders.prototype, 'reachFront', reachFront => {
        return async function (this: KnownContenders, own, signal) {
          if (waited.has(own.stat.czxid)) return true
          waited.add(own.stat.czxid)
          return reachFront.call(this, own, signal)
        }
      })
    },
  },
]
