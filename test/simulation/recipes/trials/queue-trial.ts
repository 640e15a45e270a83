/**
 * Callers that put items into a queue, take them, and end their deliveries in every way that there is.
 * - K7: an item is in the queue once, from its `put` until a taker marks it done.
 * - When all faults are over, the callers empty the queue. None of them may wait while there is an item (K5).
 */
import { text } from '../../../../lib/client/values/codec.ts'
import { Queue, type QueueItem } from '../../../../lib/recipes/index.ts'
import { type Life, PATIENT_MS } from '../life.ts'
import { QueueItems } from '../queue-items.ts'
import { hold, leftIn } from '../work.ts'
import type { MakeTrial, TrialWorld } from './trial.ts'

const PATH = '/recipes/queue'
/** The load stays below the capacity of the takers. */
const ITEMS_MAX = 20

/** Puts items at the same time, each by its own call. */
export async function putSome(
  { chain, random }: TrialWorld,
  items: QueueItems,
  life: Life,
  queue: Queue<string>,
  count: number,
): Promise<void> {
  const put = async (): Promise<void> => {
    const value = items.next()
    const wentBack = chain.watchLoss(life.zk.session.id)
    const priority = random.pick([1, 100, 100])
    const delay = random.pick([0, 0, 0, 300])
    const timeout = random.withProbability(0.3) ? Math.ceil(random.between(0, random.pick([30, 1000]))) : PATIENT_MS
    let outcome: string | undefined = 'done'
    await life.call(
      'put',
      () => queue.put(value, { priority, delay, timeout }),
      ['OPERATION_TIMEOUT', 'SESSION_EXPIRED'],
      error => {
        outcome = error.outcome
      },
    )
    if (!wentBack()) items.wasPut(value, outcome)
  }
  await Promise.all(Array.from({ length: count }, put))
}

/** @param wentBack whether a restore has come since the item was asked for */
export async function finish(
  items: QueueItems,
  life: Life,
  item: QueueItem<string>,
  wentBack?: () => boolean,
): Promise<void> {
  items.ends(item)
  let outcome: string | undefined = 'done'
  await life.call(
    'done',
    () => item.done(),
    ['LEASE_LOST', 'ABORTED'],
    error => {
      outcome = error.outcome
    },
  )
  if (!wentBack?.()) items.ended(item, outcome)
}

export const queueTrial: MakeTrial = world => {
  const { chain, grants, random } = world
  const items = new QueueItems(chain, PATH, world.store)
  /** Whether a restore has come since an item was asked for. */
  const losses = new WeakMap<QueueItem<string>, () => boolean>()

  /** Ends a delivery. */
  const end = async (life: Life, item: QueueItem<string>): Promise<void> => {
    const lost = ['LEASE_LOST', 'ABORTED']
    const how = random.pick(['done', 'done', 'done', 'done', 'retry', 'retry', 'fail', 'release'])
    if (how === 'retry') await life.call('retry', () => item.retry({ delay: random.pick([0, 200]) }), lost)
    else if (how === 'fail') await life.call('fail', () => item.fail('of no use'), lost)
    else if (how === 'release') await life.call('release', () => item.lease.release())
    else await done(life, item)
  }

  const done = (life: Life, item: QueueItem<string>) => finish(items, life, item, losses.get(item))

  const take = async (
    life: Life,
    queue: Queue<string>,
    enough: () => boolean,
  ): Promise<QueueItem<string> | undefined> => {
    const wentBack = chain.watchLoss(life.zk.session.id)
    const item = await life.wait('take', limits => queue.take(limits), enough)
    if (item === undefined) return undefined
    losses.set(item, wentBack)
    grants.granted({ what: item.value!, lease: item.lease, life }, others => others.length > 0)
    return item
  }

  return {
    async work(life) {
      const queue = new Queue<string>(life.zk.withCodec(text), PATH, { name: life.name, deliveriesMax: 4 })
      while (life.goesOn) {
        await life.pause(random.waiting(50))
        if (items.left < ITEMS_MAX && random.withProbability(0.6))
          await putSome(world, items, life, queue, random.pick([1, 1, 3]))
        const item = await take(life, queue, () => !life.goesOn)
        if (item === undefined) continue
        await hold(world, { what: item.value!, lease: item.lease, life }, items.storeOf(item))
        await end(life, item)
      }
      while (life.lives && items.left > 0) {
        const item = await take(life, queue, () => items.left === 0)
        if (item !== undefined) await done(life, item)
      }
    },
    wentBack: () => items.wentBack(),
    committed: entry => items.committed(entry),
    unsettled: () => items.stuck() ?? leftIn(chain, `${PATH}/takers`, `${PATH}/puts`) ?? undefined,
  }
}
