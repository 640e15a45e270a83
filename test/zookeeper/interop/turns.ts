/**
 * What a service in any language does in these tests: it takes a grant several times, and writes a ledger while it
 * holds it (ledger.ts). This file is the service in Node.js. contender.py and Contender.java do the same.
 */
import { setTimeout } from 'node:timers/promises'
import { type Client, text } from '../../../lib/index.ts'
import { type Lease, Lock, lead, Queue, ReadWriteLock, Semaphore } from '../../../lib/recipes/index.ts'
import { note } from './ledger.ts'

export interface Turns {
  /**
   * - `kazoo-lock`, for kazoo alone, is a lock whose znodes have the names that kazoo chooses by itself.
   * - `semaphore` has PERMITS permits, and a round takes one.
   * - `read-write`: a round takes the lock for reading, then for writing.
   * - `queue`, not for Curator: a round takes an item, a text without spaces.
   */
  readonly kind: 'lock' | 'kazoo-lock' | 'election' | 'semaphore' | 'read-write' | 'queue'
  readonly path: string
  /** What the others see as the holder's name. */
  readonly name: string
  /** How many contenders the service has at once. Each takes all rounds. */
  readonly contenders: number
  readonly rounds: number
  /** How long the service holds the grant each time. */
  readonly holdMs: number
  readonly sessionMs: number
  /** The file that it writes while it holds the grant. */
  readonly ledger: string
}

export const PERMITS = 2

export async function takeTurns(zk: Client, turns: Turns): Promise<void> {
  const take = oneRound(zk, turns)
  const contend = async (): Promise<void> => {
    for (let round = 0; round < turns.rounds; round++) await take()
  }
  await Promise.all(Array.from({ length: turns.contenders }, contend))
}

/** What one round is, by the kind of grant. */
function oneRound(zk: Client, { kind, path, name, holdMs, ledger }: Turns): () => Promise<void> {
  const inside = async ({ signal }: Lease, aim = 'alone'): Promise<void> => {
    signal.throwIfAborted()
    note(ledger, 'enter', name, aim)
    await setTimeout(holdMs, undefined, { signal })
    note(ledger, 'leave', name, aim)
  }
  const holding = async (grant: { acquire(): Promise<Lease> }, aim?: string): Promise<void> => {
    await using lease = await grant.acquire()
    await inside(lease, aim)
  }
  if (kind === 'election') return () => lead(zk, path, lease => inside(lease), { name })
  if (kind === 'semaphore') {
    const semaphore = new Semaphore(zk, path, { name, permits: PERMITS })
    return () => holding(semaphore, 'permit')
  }
  if (kind === 'read-write') {
    const { read, write } = new ReadWriteLock(zk, path, { name })
    return async () => {
      await holding(read, 'read')
      await holding(write, 'write')
    }
  }
  if (kind === 'queue') {
    const queue = new Queue(zk.withCodec(text), path, { name })
    return async () => {
      await using item = await queue.take()
      await inside(item.lease, item.value)
      await item.done()
    }
  }
  const lock = new Lock(zk, path, { name })
  return () => holding(lock)
}
