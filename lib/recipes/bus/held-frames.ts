/**
 * Holds a frame back until this client has reached the position of its sender (C33, C34).
 * - All that follows from the same instance waits behind it: frames, the end of the link, and the next link.
 *   A BYE that overtook an answer would make the request run twice.
 * - Each wait begins when its frame arrives, so the waits of a link overlap.
 * - Past 1 MiB for one instance its link is paused, and the sender treats this instance as a slow one.
 */
import type { Positions, Reach } from '../../client/session/positions.ts'
import type { Zxid } from '../../model/zxid.ts'
import { queueMicrotask } from '../../platform/timers.ts'
import { followsWrites, statedPosition } from './frames.ts'
import type { Link } from './link.ts'

interface Dependencies {
  readonly positions: Pick<Positions, 'check' | 'wait'>
  /** @param isLate the client has a leader, and lacks the position of the sender */
  readonly handle: (link: Link, bytes: Uint8Array, isLate: boolean) => void
  /** Whether this turn of the event loop has time for the frame. */
  readonly admits: (bytes: Uint8Array) => boolean
  readonly afterLoop: (callback: () => void) => void
}

/** The frames that arrive during a wait share it. */
interface Wait {
  /** Undefined while it lasts. */
  reach: Reach | undefined
  cancel?: () => void
}

/** The position that a link has stated, until the client has reached it. */
interface Stated {
  readonly zxid: Zxid
  wait?: Wait
}

interface HeldFrame {
  readonly link: Link
  readonly bytes: Uint8Array
  readonly wait: Wait | undefined
}

interface Queue {
  readonly items: (HeldFrame | (() => void))[]
  bytes: number
  readonly paused: Set<Link>
}

const HELD_BYTES_MAX = 1024 * 1024
/** What a held frame counts as, beside its bytes. */
const FRAME_BYTES = 256

export class HeldFrames {
  readonly #dependencies: Dependencies
  readonly #stated = new WeakMap<Link, Stated>()
  /** By the id of the instance. */
  readonly #queues = new Map<string, Queue>()
  #hasEnded = false

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies
  }

  /** Handles a frame, now or later. */
  take(link: Link, bytes: Uint8Array): void {
    if (this.#hasEnded) return
    const zxid = statedPosition(bytes)
    if (zxid !== undefined) return void this.#stated.set(link, { zxid })
    const wait = this.#waitFor(link, bytes)
    if (!isWaiting(wait) && (this.#queues.size === 0 || !this.#queues.has(link.id)))
      return this.#dependencies.handle(link, bytes, wait?.reach === 'late')
    const queue = this.#queues.getOrInsertComputed(link.id, () => ({ items: [], bytes: 0, paused: new Set() }))
    queue.items.push({ link, bytes: Buffer.from(bytes), wait })
    queue.bytes += FRAME_BYTES + bytes.length
    if (queue.bytes <= HELD_BYTES_MAX || queue.paused.has(link)) return
    queue.paused.add(link)
    link.pause()
  }

  /** Runs `step` after the frames that have arrived from this instance. */
  inOrder(id: string, step: () => void): void {
    const queue = this.#queues.get(id)
    if (queue === undefined) step()
    else queue.items.push(step)
  }

  /** Drops all that is held. The BYE of this instance tells the senders that none of it was handled. */
  end(): void {
    this.#hasEnded = true
    for (const { items } of this.#queues.values())
      for (const item of items.splice(0)) if (typeof item !== 'function') item.wait?.cancel?.()
    this.#queues.clear()
  }

  /** Undefined if the frame needs no wait. */
  #waitFor(link: Link, bytes: Uint8Array): Wait | undefined {
    const stated = this.#stated.get(link)
    if (stated === undefined || !followsWrites(bytes)) return undefined
    if (isWaiting(stated.wait)) return stated.wait
    const { positions } = this.#dependencies
    const reach = stated.wait?.reach === 'reached' ? 'reached' : positions.check(stated.zxid)
    if (reach === 'reached') return void this.#stated.delete(link)
    const wait: Wait = { reach }
    stated.wait = wait
    if (reach !== undefined) return wait
    wait.cancel = positions.wait(stated.zxid, result => {
      wait.reach = result
      queueMicrotask(() => this.#release(link.id))
    })
    return wait
  }

  #release(id: string): void {
    const queue = this.#queues.get(id)
    if (queue === undefined) return
    const { items, paused } = queue
    const { admits, afterLoop, handle } = this.#dependencies
    for (let item = items[0]; item !== undefined; item = items[0]) {
      if (typeof item === 'function') {
        items.shift()
        item()
        continue
      }
      if (isWaiting(item.wait)) break
      if (!admits(item.bytes)) return afterLoop(() => this.#release(id))
      items.shift()
      queue.bytes -= FRAME_BYTES + item.bytes.length
      handle(item.link, item.bytes, item.wait?.reach === 'late')
    }
    if (items.length === 0) this.#queues.delete(id)
    if (queue.bytes > HELD_BYTES_MAX) return
    for (const link of paused) link.resume()
    paused.clear()
  }
}

function isWaiting(wait: Wait | undefined): boolean {
  return wait !== undefined && wait.reach === undefined
}
