/** Helpers that observe calls, streams and the tree, for all suites. */
import { type Client, hasCode, type ZooKeeperError } from '../../../lib/index.js'

export { record, refused } from '../../unit/client/world.js'

/** The code of the error, or else the result as text. */
export function codeOf(work: Promise<unknown>): Promise<string> {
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

/** 1, 2, … `last`. */
export function upTo(last: number): number[] {
  return Array.from({ length: last }, (_, index) => index + 1)
}
