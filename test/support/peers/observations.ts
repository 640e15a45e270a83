/** Helpers that observe calls, streams and the tree, for all suites. */
import { once } from 'node:events'
import type { Observable } from 'rxjs'
import { type Client, hasCode, type ZooKeeperError } from '../../../lib/index.ts'

export interface Recording<V> {
  readonly values: V[]
  readonly ends: Array<'complete' | string>
  stop(): void
}

export function record<V>(stream: Observable<V>): Recording<V> {
  const values: V[] = []
  const ends: string[] = []
  const subscription = stream.subscribe({
    next: value => values.push(value),
    error: (error: ZooKeeperError) => ends.push(error.code),
    complete: () => ends.push('complete'),
  })
  return { values, ends, stop: () => subscription.unsubscribe() }
}

/** The code of the error, or else the result as text. */
export function resultOf(work: Promise<unknown>): Promise<string> {
  return work.then(String, (error: ZooKeeperError) => error.code)
}

/** Returns a function that returns whether the work has succeeded yet. */
export function watched(work: Promise<unknown>): () => boolean {
  let over = false
  work.then(
    () => {
      over = true
    },
    () => undefined,
  )
  return () => over
}

/** The current children of a container. The ensemble may delete an empty one at any time. */
export async function contentOf(zk: Pick<Client, 'getChildren'>, container: string): Promise<string[]> {
  try {
    return await zk.getChildren(container, { fresh: true })
  } catch (error) {
    if (hasCode(error, 'NO_NODE')) return []
    throw error
  }
}

export async function aborted(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await once(signal, 'abort')
}

/** 1, 2, … `last`. */
export function upTo(last: number): number[] {
  return Array.from({ length: last }, (_, index) => index + 1)
}
