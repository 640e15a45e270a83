/** Both ends of the relay for the options `signal` and `join` as a function, which stay in the application's thread. */

import type { FindSeeds, JoinOptions } from '../host/options/join-options.ts'
import { bindContext } from '../platform/async-context.ts'
import { onAbort } from '../platform/waits.ts'
import type { ApplicationMailbox, PeerMailbox } from './mailbox.ts'
import { pack, unpack } from './packed.ts'
import { crossingCopy } from './thread-options.ts'

/** Returns a function to call when the peer's thread has ended. */
export function serveJoin(mailbox: ApplicationMailbox, { join, signal }: JoinOptions): () => void {
  const calls = new Map<number, AbortController>()
  const find = bindContext(join as FindSeeds)
  const end = bindContext((id: number): void => {
    calls.get(id)?.abort()
    calls.delete(id)
  })
  mailbox.on({
    findSeeds: async ({ id }) => {
      const call = new AbortController()
      calls.set(id, call)
      try {
        mailbox.send({ kind: 'seeds', id, seeds: crossingCopy('the seeds', await find(call.signal)) })
      } catch (error) {
        mailbox.send({ kind: 'noSeeds', id, error: pack(error) })
      }
    },
    endFinding: ({ id }) => end(id),
  })
  const abort = () => mailbox.send({ kind: 'abortJoining' })
  if (signal?.aborted) abort()
  const unlisten = signal && onAbort(signal, abort)
  return () => {
    unlisten?.()
    for (const id of calls.keys()) end(id)
  }
}

export function relayedSignal(mailbox: PeerMailbox): AbortSignal {
  const joining = new AbortController()
  mailbox.on({ abortJoining: () => joining.abort() })
  return joining.signal
}

/** The caller must abort each call's signal when it is done, to free the call. */
export function relayedFind(mailbox: PeerMailbox): FindSeeds {
  const calls = new Map<number, { resolve(seeds: readonly string[]): void; reject(error: Error): void }>()
  let lastId = 0
  mailbox.on({
    seeds: ({ id, seeds }) => calls.get(id)?.resolve(seeds),
    noSeeds: ({ id, error }) => calls.get(id)?.reject(unpack(error)),
  })
  return signal =>
    new Promise((resolve, reject) => {
      signal.throwIfAborted()
      const id = ++lastId
      calls.set(id, { resolve, reject })
      mailbox.send({ kind: 'findSeeds', id })
      onAbort(signal, () => {
        calls.delete(id)
        mailbox.send({ kind: 'endFinding', id })
      })
    })
}
