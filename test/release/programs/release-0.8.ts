/** A program of release 0.8 that implements its interfaces. It compiles with that release, so change nothing. */
import {
  type Client,
  type SharedMapView,
  type SharedOptions,
  type SharedValueView,
  sharedMap,
  sharedValue,
} from 'vivarium'
import { z } from 'zod'

export const entries: SharedMapView<number> = {
  get: async () => undefined,
  has: async () => false,
  set: () => undefined,
  update: async (_key, change) => change(undefined),
  delete: () => undefined,
}

export const count: SharedValueView<number> = {
  get: async () => 0,
  set: () => undefined,
  update: async change => change(0),
}

const Show = z.object({ free: z.number().default(0) })

export async function book(zk: Client, options: SharedOptions): Promise<ReadonlyMap<string, { free: number }>> {
  const shows = await sharedMap(zk, '/shows', { ...options, schema: Show })
  const names = await sharedMap<string>(zk, '/names', options)
  const sold = await sharedValue(zk, '/sold', { ...options, initial: 0 })
  await shows.set(names.get('first') ?? 'first', {}, { timeout: 1000 })
  await zk.transact(async view => {
    await shows.in(view).update('first', show => ({ free: (show?.free ?? 1) - 1 }))
    await sold.in(view).update(sum => sum + 1)
  })
  return shows
}
