import { json, type ZooKeeperError } from '../../../../lib/index.ts'
import { Queue, type QueueOptions } from '../../../../lib/recipes/index.ts'
import type { Bench } from '../bench.ts'

export function queuesOn(bench: Bench) {
  const queueAt = async (id: number, options: QueueOptions = {}) =>
    new Queue<unknown>(await bench.client(id, { codec: json }), '/queues/a', { name: `${id}`, ...options })

  /** Takes and ends items until none is free. */
  const drain = async (queue: Queue<unknown>): Promise<unknown[]> => {
    const values: unknown[] = []
    for (;;) {
      const giving = new AbortController()
      const taking = queue.take({ signal: giving.signal }).catch((error: ZooKeeperError) => {
        if (error.code !== 'ABORTED') throw error
      })
      await bench.settle(1_000)
      giving.abort()
      const item = await taking
      if (item === undefined) return values
      values.push(item.value)
      await item.done()
    }
  }

  return { queueAt, drain }
}
