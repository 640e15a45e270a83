/** What a service does for one request. It may use only the API of the oldest release in builds.ts. */
import type { Client } from '../../../lib/index.ts'
import type { Queue } from '../../../lib/recipes/index.ts'
import type { Build } from './builds.ts'

export interface Job {
  readonly id: number
  readonly payload: string
}

export interface Call {
  readonly build: Build
  readonly zk: Client<number>
  readonly queue: Queue<Job>
  /** All znodes of the service, and two different ones of them. */
  readonly paths: readonly string[]
  readonly path: string
  readonly other: string
  readonly job: Job
  readonly options: { readonly timeout: number }
  /** The application's own wait, as for a database. */
  work(): Promise<void>
  /** Resolves when a worker has the job. */
  delivery(): Promise<void>
}

const plusOne = (value = 0): number => value + 1

function transfer({ zk, work, options }: Call, paths: readonly string[]): Promise<void> {
  return zk.transact(async view => {
    for (const path of paths) view.set(path, plusOne(await view.get(path)))
    await work()
  }, options)
}

export const requests = {
  get: ({ zk, path, options }) => zk.get(path, { ...options, fresh: true }),
  set: ({ zk, path, options }) => zk.set(path, 0, options),
  update: ({ zk, path, work, options }) => zk.update(path, value => work().then(() => plusOne(value)), options),
  transfer: call => transfer(call, [call.path, call.other]),
  /** Reads all znodes. */
  report: ({ zk, paths, work, options }) =>
    zk.transact(view => Promise.all(paths.map(path => view.get(path))).then(work), options),
  /** Reads one znode, and creates another. */
  order: ({ zk, path, job, work, options }) =>
    zk.transact(async view => {
      view.create(`/orders/${job.id}`, await view.get(path))
      await work()
    }, options),
  /** Draws a number by a nested update. */
  sale: ({ zk, path, work, options }) =>
    zk.transact(async view => {
      view.set(path, plusOne(await view.get(path)))
      await zk.update('/number', plusOne, options)
      await work()
    }, options),
  /** Changes both znodes of a sale. */
  refund: call => transfer(call, ['/number', call.path]),
  lock: ({ build, zk, path, work, options }) => new build.Lock(zk, `/locks${path}`).run(work, options),
  'update in a lock': ({ build, zk, path, options }) =>
    new build.Lock(zk, `/locks${path}`).run(() => zk.update(path, plusOne, options), options),
  semaphore: ({ build, zk, work, options }) => new build.Semaphore(zk, '/permits', { permits: 8 }).run(work, options),
  counter: ({ build, zk, path, options }) => new build.Counter(zk, `/counters${path}`).add(1, options),
  publish: ({ build, zk, job, options }) =>
    new build.Topic(zk.withCodec<Job>(build.json), '/news').publish(job, options),
  put: ({ queue, job, options }) => queue.put(job, options),
  'urgent put': ({ queue, job, options }) => queue.put(job, { ...options, priority: 1 }),
  job: ({ queue, job, delivery, options }) => Promise.all([delivery(), queue.put(job, options)]),
  'urgent job': ({ queue, job, delivery, options }) =>
    Promise.all([delivery(), queue.put(job, { ...options, priority: 1 })]),
} satisfies Record<string, (call: Call) => Promise<unknown>>

export type Kind = keyof typeof requests
