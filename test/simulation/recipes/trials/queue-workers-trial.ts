/**
 * Workers with several slots, bursts of puts, graceful stops, and items that end the client of their worker.
 * - K1 to K3 and K7 hold for items that share their transactions.
 * - K18: an item with many crashes in a row runs alone, and graceful stops make no dead letter.
 */
import { text } from '../../../../lib/client/values/codec.ts'
import { nameOf, parentOf } from '../../../../lib/model/tree/path.ts'
import { Queue, type QueueItem } from '../../../../lib/recipes/index.ts'
import { crashOf } from '../../../support/peers/client-crash.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Committed } from '../../host/checkers/chain.ts'
import type { Life } from '../life.ts'
import { QueueItems } from '../queue-items.ts'
import { leftIn } from '../work.ts'
import { finish, putSome } from './queue-trial.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/jobs'
const ITEMS_MAX = 12
const DELIVERIES_MAX = 10
/** The option `deliveriesMax`, and the crashes after which an item must run alone. */
const LIMITS = [
  { deliveriesMax: undefined, suspectAfter: DELIVERIES_MAX - 2 },
  { deliveriesMax: 1000, suspectAfter: 2 },
]
/** The worker of a `long` item stops before its end, more often than the item may fail. */
const KINDS = ['quick', 'quick', 'quick', 'quick', 'quick', 'slow', 'slow', 'slow', 'failing', 'long', 'fatal'] as const

interface Job {
  readonly kind: (typeof KINDS)[number]
  /** Its claims, except those that have certainly ended by a graceful stop. */
  charged: number
  /** At least so many deliveries were lost since a handler last ended. */
  crashes: number
}

interface Run {
  readonly life: Life
  readonly item: QueueItem<string>
  readonly job: Job
  readonly stop: AbortController
}

export const queueWorkersTrial: MakeTrial = world => {
  const { chain, grants, random } = world
  const items = new QueueItems(chain, PATH, world.store)
  const { deliveriesMax, suspectAfter } = random.pick(LIMITS)
  const crashes = new WeakMap<Life, () => Promise<void>>()
  const jobs = new Map<string, Job>()
  const runs = new Set<Run>()
  /** The paths of the leases that a stopping worker has released. */
  const stopped = new Set<string>()

  const jobOf = (id: string): Job => {
    if (!jobs.has(id)) jobs.set(id, { kind: random.pick(KINDS), charged: 0, crashes: 0 })
    return jobs.get(id)!
  }
  const heldBy = (life: Life): Run[] => [...runs].filter(run => run.life === life && !run.item.lease.whyEnded)

  const begin = (run: Run): void => {
    const { life, item } = run
    const held = { what: item.value!, lease: item.lease, life }
    grants.granted(held, others => others.length > 0)
    if (grants.asked(held)) items.storeOf(item).write(held)
    runs.add(run)
    const together = heldBy(life)
    const suspect = together.find(({ job }) => job.crashes >= suspectAfter)
    if (suspect !== undefined && together.length > 1)
      throw new Violation('K18', `${life.name} runs the suspect ${suspect.item.value} beside other items`)
  }

  const crash = (life: Life): void => {
    for (const { job, stop } of heldBy(life)) if (!stop.signal.aborted) job.crashes += 1
    life.end()
    crashes.get(life)!().catch(() => undefined)
  }

  const handle = async (run: Run): Promise<void> => {
    const { life, item, job, stop } = run
    const { lease, deliveries } = item
    await world.noting(async () => begin(run))
    const kind = life.goesOn ? job.kind : 'quick'
    if (kind !== 'quick') await life.pause(random.waiting(kind === 'slow' ? 200 : 20))
    if (kind === 'fatal' && deliveries <= suspectAfter + 2 && life.goesOn) crash(life)
    if (kind === 'long' && deliveries <= DELIVERIES_MAX + 1) stop.abort()
    runs.delete(run)
    if (lease.whyEnded) return
    if (stop.signal.aborted) stopped.add(lease.path)
    stop.signal.throwIfAborted()
    job.crashes = 0
    if (kind === 'failing' && deliveries === 1) throw new Error('not yet')
    await world.noting(() => finish(items, life, item))
  }

  const count = ({ changes, proposal }: Committed): void => {
    for (const { type, path } of changes) {
      const parent = parentOf(path)
      if (type === 'deleted' && stopped.delete(path) && proposal.txn.kind === 'multi')
        jobOf(nameOf(parent)).charged -= 1
      if (type !== 'created') continue
      if (parent.startsWith(`${PATH}/entries/`)) jobOf(nameOf(parent)).charged += 1
      if (parent === `${PATH}/dead` && jobOf(nameOf(path)).charged < DELIVERIES_MAX)
        throw new Violation('K18', `graceful stops have made ${nameOf(path)} a dead letter`)
    }
  }

  const produce = async (life: Life, queue: Queue<string>): Promise<void> => {
    while (life.goesOn) {
      if (items.left < ITEMS_MAX) await putSome(world, items, life, queue, 1 + random.below(6))
      await life.pause(random.waiting(300))
    }
  }

  const consume = async (life: Life, queue: Queue<string>): Promise<void> => {
    const isOver = (): boolean => !life.lives || (!life.goesOn && items.left === 0)
    while (!isOver()) {
      const stop = new AbortController()
      const giving = life.givingUp(isOver)
      giving.signal.addEventListener('abort', () => stop.abort())
      const options = { signal: stop.signal, concurrency: random.pick([2, 4, 8]) }
      await life.call('work', () => queue.work(item => handle({ life, item, job: jobOf(item.id), stop }), options))
      giving.cancel()
      await life.pause(1)
    }
  }

  /** A handler outlives `work` if its client has ended. Its pause must not count as a timer of the recipe. */
  const runningHandler = () =>
    [...runs].some(({ life }) => life.process.alive)
      ? ({ row: 'K5', what: 'a handler never ends' } as const)
      : undefined

  const queues = new WeakMap<Life, Queue<string>>()
  return {
    async work(life) {
      if (!crashes.has(life)) crashes.set(life, crashOf(life.zk))
      const options = { name: life.name, deliveriesMax }
      const queue = queues.get(life) ?? new Queue<string>(life.zk.withCodec(text), PATH, options)
      queues.set(life, queue)
      await Promise.all([produce(life, queue), consume(life, queue)])
    },
    committed(entry) {
      items.committed(entry)
      count(entry)
    },
    unsettled: () => items.stuck() ?? leftIn(chain, `${PATH}/takers`, `${PATH}/puts`) ?? runningHandler(),
  }
}
