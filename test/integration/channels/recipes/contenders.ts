/** What the suites of locks and semaphores share. */
import type { Client } from '../../../../lib/index.ts'
import type { Lease } from '../../../../lib/recipes/index.ts'
import { watched } from '../../../support/peers/observations.ts'
import type { Bench } from '../bench.ts'

/** Starts the acquisitions in this order, on members 1 to 3 in turn. Returns what each contender got so far. */
export async function inOrder<Wish>(
  bench: Bench,
  wishes: readonly Wish[],
  acquire: (zk: Client, name: string, wish: Wish) => Promise<Lease>,
): Promise<(Lease | undefined)[]> {
  const granted: (Lease | undefined)[] = wishes.map(() => undefined)
  for (const [index, wish] of wishes.entries()) {
    const id = (index % 3) + 1
    const acquiring = acquire(await bench.client(id), `${id}`, wish)
    acquiring.then(lease => granted.splice(index, 1, lease)).catch(() => undefined)
    await bench.settle()
  }
  return granted
}

/** The indexes of the contenders that hold their lease. */
export function held(granted: readonly (Lease | undefined)[]): number[] {
  return granted.flatMap((lease, index) => (lease === undefined || lease.signal.aborted ? [] : [index]))
}

/** Keeps trying at member 1 while it is cut off and its session expires. Rejects if any try rejects. */
export async function tryAcrossExpiry(
  bench: Bench,
  make: (zk: Client) => { tryAcquire(): Promise<Lease | undefined> },
): Promise<void> {
  const tried = make(await bench.client(1, { onExpiry: 'renew', sessionTimeoutMs: 4000 }))
  bench.cut(1)
  const tries: Promise<unknown>[] = []
  const expired = watched(bench.expiry())
  while (!expired() && tries.length < 100) {
    tries.push(tried.tryAcquire().then(lease => lease?.release()))
    await bench.advance(100)
  }
  bench.heal()
  await bench.run(Promise.all(tries))
}
