/**
 * `set` with `upsert`. The upserts of a client at one path take effect in the order of their calls.
 * While one of them creates the znode, which takes several requests, the others wait. They are then sent in order.
 */
import { waitFor } from '../../platform/waits.js'
import { except } from '../session/reply-error.js'
import type { CallScope } from '../session/session-types.js'
import type { Stat } from '../values/stat.js'
import { createMissing } from './missing-znodes.js'
import type { Requests } from './requests.js'

interface Waiter {
  readonly number: number
  readonly send: () => void
}

/** Of each client, by server path: the znodes that an upsert is creating, with the upserts that wait for that. */
const creations = new WeakMap<object, Map<string, Waiter[]>>()
let calls = 0

/** Sets a znode's data, or creates the znode if it is missing. */
export async function upsert(
  requests: Requests,
  path: string,
  data: Uint8Array | null,
  parents: boolean | undefined,
  scope: CallScope,
): Promise<Stat> {
  const number = calls++
  const { identity, clock, chroot } = requests
  const creating = creations.get(identity) ?? creations.set(identity, new Map()).get(identity)!
  const set = (within = scope) => except('NO_NODE', requests.set(path, data, undefined, within))
  const setAfter = (waiters: Waiter[]) =>
    waitFor<Promise<Stat | undefined>>(
      clock,
      { ms: scope.deadline - clock.now(), signal: scope.signal },
      // This sends nothing, and rejects as any call does at its limit.
      () => set({ ...scope, deadline: Number.NEGATIVE_INFINITY }),
      resolve => {
        let isWaiting = true
        // The error of a value that is too large belongs to this call, not to the one that sends it.
        const send = async () => set()
        waiters.push({ number, send: () => isWaiting && resolve(send()) })
        return () => (isWaiting = false)
      },
    )

  let waiters = creating.size === 0 ? undefined : creating.get(requests.path(path))
  let stat = waiters === undefined ? await set() : undefined
  if (stat !== undefined) return stat
  const key = chroot.toServer(path)
  // A call waits only once. Otherwise n calls whose creates are all refused would send n² requests.
  waiters ??= creating.get(key)
  if (waiters !== undefined) stat = await setAfter(waiters)
  while (stat === undefined) {
    const isFirst = !creating.has(key)
    if (isFirst) creating.set(key, [])
    let again: Promise<Stat | undefined>
    try {
      const created = await createMissing(requests, path, data, parents, scope)
      if (created !== undefined) return created
      again = set()
    } finally {
      if (isFirst) release(creating, key)
    }
    stat = await again
  }
  return stat
}

function release(creating: Map<string, Waiter[]>, key: string): void {
  const waiters = creating.get(key)!
  creating.delete(key)
  // An upsert whose first request was in flight may have joined after a later one.
  for (const { send } of waiters.sort((one, other) => one.number - other.number)) send()
}
