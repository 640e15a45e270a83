/**
 * Notices that an ACL may have hidden changes from a stream. No watch reports a new ACL, or any change of a znode that
 * the client may not read (W7), so this polls the Stat of one znode.
 *
 * - It compares the version of the ACL, so it also notices one that was changed and restored between two polls.
 * - A client with all rights does not poll. Any other polls at most ten times a second, for all its streams together.
 */
import type { Response } from '../../model/messages/response.ts'
import type { Stat } from '../../model/tree/znode.ts'
import { sameZxid, ZERO } from '../../model/zxid.ts'
import type { ClientClock } from '../../platform/clock.ts'
import type { Session } from '../session/session.ts'

const READABLE_POLL_MS = 10_000
const HIDDEN_POLL_MS = 2000
const POLL_GAP_MS = 100

type Kind = 'mirror' | 'stream'
type AclVersion = Pick<Stat, 'czxid' | 'aversion'>

const MISSING: AclVersion = { czxid: ZERO, aversion: -1 }
const HIDDEN: AclVersion = { czxid: ZERO, aversion: -2 }

const queues = new WeakMap<Session, PollQueue>()

export class AccessPoll {
  readonly #session: Session
  readonly #kind: Kind
  readonly #changed: () => void
  #expected: { readonly path: string; readonly acl: AclVersion } | undefined
  #cancel: (() => void) | undefined

  /** @param changed must read again. The poll has stopped by then. */
  constructor(session: Session, kind: Kind, changed: () => void) {
    this.#session = session
    this.#kind = kind
    this.#changed = changed
  }

  /** Polls `path` until its ACL, or the client's right to read it, differs from that in this reply. */
  expect(path: string, response: Response): void {
    const acl = aclIn(response)
    if (acl === undefined || this.#session.channel.hasAllRights) return
    this.#expected = { path, acl }
    if (this.#cancel === undefined) this.#pollLater()
  }

  /** For the root of a subtree. Its first reply counts, because a later one says nothing about its descendants. */
  expectRoot(path: string, response: Response): void {
    const [known, acl] = [this.#expected?.acl, aclIn(response)]
    if (known === undefined || acl === HIDDEN) this.expect(path, response)
    // An event has reported that the root was deleted or created, so its first ACL has hidden nothing.
    else if (known !== HIDDEN && acl !== undefined && !sameZxid(acl.czxid, known.czxid) && acl.aversion <= 0)
      this.expect(path, response)
  }

  stop(): void {
    this.#cancel?.()
    this.#cancel = undefined
    this.#expected = undefined
  }

  #pollLater(): void {
    const session = this.#session
    const { clock } = session.channel
    this.#cancel = clock.schedule(this.#expected!.acl === HIDDEN ? HIDDEN_POLL_MS : READABLE_POLL_MS, () => {
      this.#cancel = queues.getOrInsertComputed(session, () => new PollQueue(clock)).add(this.#kind, () => this.#poll())
    })
  }

  #poll(): void {
    if (!this.#session.current) return this.#pollLater()
    const expected = this.#expected!
    const cancel = this.#cancel
    const compare = ({ czxid, aversion } = expected.acl): void => {
      if (this.#cancel !== cancel) return
      if (sameZxid(czxid, expected.acl.czxid) && aversion === expected.acl.aversion) return this.#pollLater()
      this.stop()
      this.#changed()
    }
    // Older versions of Apache ZooKeeper answer `exists` without the right to read.
    const request = { kind: expected.acl === HIDDEN ? 'getData' : 'exists', path: expected.path, watch: false } as const
    this.#session.sendInternal(
      request,
      ({ response }) => compare(aclIn(response)),
      () => compare(),
    )
  }
}

/** Spaces the polls of a client. The kinds take turns, so that many streams do not delay the poll of a mirror. */
class PollQueue {
  readonly #clock: ClientClock
  readonly #due = { mirror: new Set<() => void>(), stream: new Set<() => void>() }
  readonly #order = Object.values(this.#due)
  #nextAt = Number.NEGATIVE_INFINITY
  #cancelTimer: (() => void) | undefined

  constructor(clock: ClientClock) {
    this.#clock = clock
  }

  /** Returns a function that cancels the poll. */
  add(kind: Kind, poll: () => void): () => void {
    this.#due[kind].add(poll)
    this.#schedule()
    return () => {
      if (this.#due[kind].delete(poll)) this.#schedule()
    }
  }

  #schedule(): void {
    this.#cancelTimer?.()
    const due = this.#order.find(({ size }) => size > 0)
    if (due === undefined) return
    this.#cancelTimer = this.#clock.schedule(Math.max(0, this.#nextAt - this.#clock.now()), () => {
      const [poll] = due
      due.delete(poll!)
      this.#order.reverse()
      this.#nextAt = this.#clock.now() + POLL_GAP_MS
      this.#schedule()
      poll!()
    })
  }
}

export function isNoAuth(response: Response): boolean {
  return response.kind === 'error' && response.code === 'NO_AUTH'
}

/** Undefined for an error that says nothing about the znode. */
function aclIn(response: Response): AclVersion | undefined {
  if (isNoAuth(response)) return HIDDEN
  if (response.kind === 'error' && response.code === 'NO_NODE') return MISSING
  return 'stat' in response ? response.stat : undefined
}
