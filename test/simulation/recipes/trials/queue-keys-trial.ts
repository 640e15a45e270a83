/**
 * Producers that put and cancel a few keys, workers whose concurrency changes, and operators that remove items.
 * - K1: two items of a key never run at once. K18, K21, K22, K24 and K34: keyed-items.ts.
 * - K23: no item begins above the current concurrency.
 */
import { BehaviorSubject } from 'rxjs'
import { text } from '../../../../lib/client/values/codec.ts'
import { zxidToBigint } from '../../../../lib/model/zxid.ts'
import { Queue, type QueueItem } from '../../../../lib/recipes/index.ts'
import { Violation } from '../../checkers/violation.ts'
import { KeyedItems, type KeyedPut } from '../keyed-items.ts'
import { type Life, PATIENT_MS } from '../life.ts'
import { leftIn } from '../work.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/keyed'
const KEYS = ['a', 'b', '', 'ä/..', '\ud800', '\ud801']
const LIMITS = ['OPERATION_TIMEOUT', 'SESSION_EXPIRED']
const LOST = ['LEASE_LOST', 'ABORTED']
/** The clocks of the peers differ by less. */
const SKEW_MS = 100
const DELIVERIES_MAX = 3

export const queueKeysTrial: MakeTrial = world => {
  const { chain, grants, random } = world
  const items = new KeyedItems(chain, PATH, DELIVERIES_MAX)
  const handlers = new Set<{ readonly life: Life }>()
  /** Their last puts may arrive after the queue has been empty, so the workers stay for them. */
  const producers = new Set<Life>()

  /** Resolves with the result, or else with the outcome of the error. A restore makes that `unknown`. */
  const attempt = async <R>(life: Life, what: string, call: (timeout: number) => Promise<R>) => {
    const wentBack = chain.watchLoss(life.zk.session.id)
    const timeout = random.withProbability(0.2) ? Math.ceil(random.between(0, random.pick([30, 1000]))) : PATIENT_MS
    let outcome: string | undefined = 'done'
    const result = await life.call(
      what,
      () => call(timeout),
      LIMITS,
      error => {
        outcome = error.outcome
      },
    )
    return wentBack() ? { result: undefined, outcome: 'unknown' } : { result, outcome }
  }

  const put = async (life: Life, queue: Queue<string>): Promise<void> => {
    const [key, priority, delay] = [random.pick(KEYS), random.pick([1, 100, 100, 100]), random.pick([0, 0, 0, 500])]
    const made = items.newPut({ key, priority, dueAt: world.now() + delay - SKEW_MS, caller: queue })
    const { outcome } = await attempt(life, 'put', timeout => queue.put(made.value, { key, priority, delay, timeout }))
    items.wasPut(made, outcome)
  }

  const cancel = async (life: Life, queue: Queue<string>): Promise<void> => {
    const name = random.pick(KEYS)
    const key = items.key(name)
    const { removals } = key
    key.cancels++
    const { result, outcome } = await attempt(life, 'cancel', timeout => queue.cancel(name, { timeout }))
    if (outcome !== 'unknown') key.cancels--
    if (result === true && key.removals === removals) throw new Violation('K21', 'cancel has removed nothing')
  }

  /** An operator chooses an item from a list, which is old by the time of the call. */
  const remove = async (life: Life, queue: Queue<string>): Promise<void> => {
    const wentBack = chain.watchLoss(life.zk.session.id)
    const { result: listed = [] } = await attempt(life, 'items', timeout => queue.items({ timeout }))
    if (listed.length === 0) return
    for (const each of listed) items.checkLabel(each)
    const item = listed.find(({ status }) => status === 'running') ?? random.pick(listed)
    const running = random.withProbability(0.5)
    await life.pause(random.waiting(random.pick([5, 100])))
    if (running) grants.seizesBelow(`${PATH}/entries/${item.id}`)
    const removal = items.removes(item.id, items.listedPut(item), running)
    const { result, outcome } = await attempt(life, 'remove', timeout => queue.remove(item, { running, timeout }))
    if (outcome !== 'unknown') items.wasRemoved(removal, wentBack() ? undefined : result)
  }

  /** An operator who confirms the call sees the queue some time before it. */
  const removeAll =
    (call: 'purge' | 'discardAll', state: 'queued' | 'dead') => async (life: Life, queue: Queue<string>) => {
      const upTo = random.withProbability(0.7) ? zxidToBigint(chain.last) : undefined
      const wentBack = chain.watchLoss(life.zk.session.id)
      const check = items.expectChangeOf(call, state)
      const forbid = items.allowRemoval(state, upTo !== undefined)
      if (upTo !== undefined) await life.pause(random.waiting(100))
      const { outcome } = await attempt(life, call, timeout => queue[call]({ timeout, upTo }))
      if (outcome !== 'unknown') forbid()
      if (outcome === 'done' && !wentBack()) check()
    }
  const [purge, discardAll] = [removeAll('purge', 'queued'), removeAll('discardAll', 'dead')]

  const putBackAll = async (life: Life, queue: Queue<string>): Promise<void> => {
    const check = items.expectChangeOf('putBackAll', 'dead')
    if ((await attempt(life, 'putBackAll', timeout => queue.putBackAll({ timeout }))).outcome === 'done') check()
  }

  const pause = async (life: Life, queue: Queue<string>): Promise<void> => {
    await attempt(life, 'pause', timeout => queue.pause({ timeout }))
    await life.pause(random.waiting(50))
    await attempt(life, 'resume', timeout => queue.resume({ timeout }))
  }

  const produce = async (life: Life, queue: Queue<string>): Promise<void> => {
    producers.add(life)
    while (life.goesOn) {
      await Promise.all(Array.from({ length: random.pick([1, 1, 4]) }, () => put(life, queue)))
      if (random.withProbability(0.25))
        await random.pick([cancel, cancel, purge, purge, putBackAll, discardAll, pause])(life, queue)
      else if (random.withProbability(0.3)) await remove(life, queue)
      await life.pause(random.waiting(random.pick([10, 300])))
    }
    producers.delete(life)
    while (life.lives && items.left > 0) {
      if (items.isPaused) await attempt(life, 'resume', timeout => queue.resume({ timeout }))
      await life.pause(100)
    }
  }

  const postpone = async (life: Life, item: QueueItem<string>, made: KeyedPut): Promise<void> => {
    const delay = random.pick([0, 0, 300])
    const until = world.now() + delay - SKEW_MS
    const wentBack = chain.watchLoss(life.zk.session.id)
    if (!(await life.call('postpone', () => item.postpone(delay).then(() => true), LOST)) || wentBack()) return
    made.postponed++
    made.postponedUntil = Math.max(made.postponedUntil, until)
  }

  const handle = async (life: Life, item: QueueItem<string>): Promise<void> => {
    const made = items.putOf(item.value)
    if (!item.lease.whyEnded) items.delivered(item, world.clocksAgree() ? world.now() : undefined)
    grants.granted({ what: `key ${KEYS.indexOf(made.key)}`, lease: item.lease, life }, others => others.length > 0)
    await life.pause(random.waiting(random.pick([5, 100])))
    const how = life.goesOn
      ? random.pick(['done', 'done', 'done', 'retry', 'postpone', 'postpone', 'fail', 'release'])
      : 'done'
    made.hasFailed ||= how === 'fail'
    if (how === 'retry') await life.call('retry', () => item.retry({ delay: random.pick([0, 200]) }), LOST)
    else if (how === 'postpone') await postpone(life, item, made)
    else if (how === 'fail') await life.call('fail', () => item.fail('of no use'), LOST)
    else if (how === 'release') await life.call('release', () => item.lease.release())
    else {
      made.hasRun = true
      await life.call('done', () => item.done(), LOST)
    }
  }

  const consume = async (life: Life, queue: Queue<string>): Promise<void> => {
    const isDone = (): boolean => items.left === 0 && ![...producers].some(({ lives }) => lives)
    const isOver = (): boolean => !life.lives || (!life.goesOn && isDone())
    while (!isOver()) {
      const concurrency = new BehaviorSubject(2)
      const running = new Set<QueueItem<string>>()
      const counted = (item: QueueItem<string>) =>
        world.noting(async () => {
          // A removed item holds no slot (K32).
          const slots = [...running.add(item)].filter(({ lease }) => lease.loss !== 'deleted').length
          if (slots > concurrency.value) throw new Violation('K23', `${slots} items at ${concurrency.value}`)
          const handler = { life }
          handlers.add(handler)
          await handle(life, item)
          handlers.delete(handler)
          running.delete(item)
        })
      // It is asked every 50 ms.
      const { signal, cancel } = life.givingUp(() => {
        concurrency.next(life.goesOn ? random.below(4) : 2)
        return isOver()
      })
      await life.call('work', () => queue.work(counted, { signal, concurrency }))
      cancel()
      await life.pause(1)
    }
  }

  /** A handler outlives `work` if its client has ended. Its pause must not count as a timer of the recipe. */
  const runningHandler = () =>
    [...handlers].some(({ life }) => life.process.alive) ? { row: 'K5', what: 'a handler never ends' } : undefined

  return {
    async work(life) {
      const queue = new Queue<string>(life.zk.withCodec(text), PATH, { name: life.name, deliveriesMax: DELIVERIES_MAX })
      await Promise.all([produce(life, queue), consume(life, queue)])
    },
    wentBack: () => items.wentBack(),
    committed: entry => items.committed(entry),
    unsettled: () => leftIn(chain, `${PATH}/takers`, `${PATH}/puts`, `${PATH}/delayed`) ?? runningHandler(),
  }
}
