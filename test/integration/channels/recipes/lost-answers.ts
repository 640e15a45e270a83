/** Loses answers of a client: the call takes effect, and its caller gets CONNECTION_LOSS. */
import type { Client } from '../../../../lib/index.ts'
import { ZooKeeperError } from '../../../../lib/index.ts'
import { shareStubsWithRecipes } from '../../../support/peers/one-view.ts'

/**
 * Loses the answers to the next `times` calls of `method`, on this client and on its views with another codec. Returns
 * how many are still to be lost.
 */
export function loseAnswers(zk: Client<never> | Client, method: 'multi' | 'set', times = 1): () => number {
  let left = times
  shareStubsWithRecipes(zk as Client)
  const patch = (client: Client): void => {
    const call = client[method].bind(client) as (...args: readonly unknown[]) => Promise<unknown>
    const withCodec = client.withCodec.bind(client) as (codec: unknown) => Client
    Object.assign(client, {
      [method]: async (...args: readonly unknown[]) => {
        const answer = await call(...args)
        if (left === 0) return answer
        left--
        throw new ZooKeeperError('CONNECTION_LOSS', 'the answer was lost', { outcome: 'unknown' })
      },
      withCodec: (codec: unknown) => {
        const view = withCodec(codec)
        patch(view)
        return view
      },
    })
  }
  patch(zk as Client)
  return () => left
}
