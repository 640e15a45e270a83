/**
 * Checks the events that a real client reports against the chain.
 * - Each event is a change of the right kind (W5) that the session may read (W7). Events keep the order of changes
 *   (W2).
 * - From the first event until a `gap`, each change is reported once (W6).
 * - A busy peer may refuse a watch, which is then lost. The observer gets a `gap` when the client retries.
 * - Until then the observer may get events of the client's other watches. An event that seems missing counts only if
 *   no gap follows.
 */
import type { Subscription } from 'rxjs'
import type { Client } from '../../../../lib/client/client.ts'
import type { ZnodeEvent } from '../../../../lib/client/streams/streams.ts'
import { Permission } from '../../../../lib/model/tree/acl.ts'
import { parentOf } from '../../../../lib/model/tree/path.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Chain, Committed } from './chain.ts'
import type { SessionHistory } from './session-history.ts'
import type { Verdict } from './verdict.ts'

/** The observed znode or subtree, through a client with this root. */
export interface Observed {
  readonly path: string
  readonly recursive: boolean
  readonly root: '' | '/a'
  /** The peer's limit on requests is so low that it may refuse a watch. */
  readonly refusable: boolean
}

/** An event that an observer should get. It is uncertain if it depends on an authentication with unknown outcome. */
interface ExpectedEvent {
  readonly what: string
  readonly certain: boolean
}

export class EventHistory {
  readonly observed: Observed
  readonly #session: SessionHistory
  readonly #chain: Chain
  readonly #subscription: Subscription
  #last = 0n
  /** From the last event on, no event may be missing. */
  #whole = false
  /** The events of the last txn that are still to come. */
  #expected: ExpectedEvent[] = []
  /** An event that was missing, unless a gap follows. */
  #doubt: string | undefined
  ended = false

  constructor(observed: Observed, client: Client<string>, session: SessionHistory, chain: Chain, verdict: Verdict) {
    const { path, recursive, root } = observed
    this.observed = observed
    this.#session = session
    this.#chain = chain
    const view = root === '' ? client : client.chroot(root)
    this.#subscription = view.events$(path.slice(root.length) || '/', { recursive }).subscribe({
      next: event => verdict.guard(() => this.#next(event)),
      error: ({ code }) => {
        this.ended = true
        if (code === 'SESSION_EXPIRED' && session.renews) verdict.report('W10', `${this} ends with ${code}`)
      },
      complete: () => {
        this.ended = true
      },
    })
  }

  stop(): void {
    this.ended = true
    this.#subscription.unsubscribe()
  }

  /** An event that was not reported. Undefined if all were. */
  get missing(): string | undefined {
    if (this.ended || !this.#whole) return undefined
    return this.#doubt ?? this.#passed(undefined)
  }

  #next({ type, path: shown, zxid }: ZnodeEvent): void {
    if (this.ended) throw new Violation('W8', `${this} goes on after its end`)
    if (type === 'gap') {
      // The new connection may lead to a peer that lags behind the last one. Events are ordered only within a
      // connection.
      this.#last = 0n
      this.#whole = false
      this.#expected = []
      this.#doubt = undefined
      return
    }
    if (zxid === undefined) return
    const { root, recursive } = this.observed
    const path = shown === '/' && root !== '' ? root : `${root}${shown}`
    if (recursive && root === '') this.#session.event(path, zxid)
    const what = `${type} ${path}`
    if (zxid < this.#last) throw new Violation('W2', `${this}: ${what} of ${zxid} comes behind ${this.#last}`)
    if (zxid > this.#last) {
      const passed = this.#passed(zxid)
      if (passed !== undefined && !this.observed.refusable)
        throw new Violation('W6', `${this}: ${what} of ${zxid} comes, but not ${passed}`)
      this.#doubt ??= passed
      const entry = this.#chain.at(zxid)
      this.#expected = entry === undefined ? [] : this.#eventsOf(entry)
      this.#last = zxid
    }
    // Before the observer's own watch is set, it may get events of a recursive watch above. Only its own watch reports
    // changed children.
    this.#whole ||= recursive || type === 'childrenChanged'
    const at = this.#expected.findIndex(each => each.what === what)
    if (at < 0) {
      const entry = this.#chain.at(zxid)
      const isHidden =
        entry !== undefined && this.#happened(entry).some(each => each.what === what && each.may === false)
      if (isHidden) throw new Violation('W7', `${this}: ${what} at ${zxid} is reported without read permission`)
      throw new Violation('W5', `${this}: ${what} at ${zxid} is no change, or was reported before`)
    }
    const before = this.#expected.slice(0, at).find(each => each.certain)
    if (before !== undefined && !this.observed.refusable)
      throw new Violation('W2', `${this}: ${what} at ${zxid} comes before ${before.what}`)
    this.#doubt ??= before && `${before.what} of ${zxid}`
    this.#expected.splice(0, at + 1)
  }

  /** An event that should have been reported before this zxid, or by now if it is undefined. */
  #passed(zxid: bigint | undefined): string | undefined {
    if (!this.#whole) return undefined
    const rest = this.#expected.find(each => each.certain)
    if (rest !== undefined) return `${rest.what} of ${this.#last}`
    for (const entry of this.#chain.behind(this.#last)) {
      if (zxid !== undefined && entry.zxid >= zxid) return undefined
      const missed = this.#eventsOf(entry).find(each => each.certain)
      if (missed !== undefined) return `${missed.what} of ${entry.zxid}`
    }
    return undefined
  }

  #eventsOf(entry: Committed): ExpectedEvent[] {
    return this.#happened(entry).flatMap(({ what, may }) => (may === false ? [] : [{ what, certain: may === true }]))
  }

  /**
   * The events of a txn for an observer that may read everything, and whether this one may read each. The ACL is that
   * of the znode reported, or the last one of a deleted znode.
   */
  #happened({ changes, zxid }: Committed): { readonly what: string; readonly may: boolean | undefined }[] {
    const { path: root, recursive } = this.observed
    const { proved } = this.#session.facts
    const lastOf = (gone: string) => changes.find(({ type, path }) => type === 'deleted' && path === gone)?.acl
    return changes.flatMap(({ type, path, acl }) => {
      const self = path === root || (recursive && path.startsWith(`${root}/`))
      const child = !recursive && type !== 'dataChanged' && path !== '/' && parentOf(path) === root
      const parentAcl = child ? (this.#chain.before(root, zxid)?.acl ?? lastOf(root)) : undefined
      return [
        ...(self ? [{ what: `${type} ${path}`, may: proved.may(acl!, Permission.READ, zxid) }] : []),
        ...(child ? [{ what: `childrenChanged ${root}`, may: proved.may(parentAcl!, Permission.READ, zxid) }] : []),
      ]
    })
  }

  toString(): string {
    const { path, recursive, root } = this.observed
    return `${this.#session.name} events$ ${path}${recursive ? ' and below' : ''}${root && ` by ${root}`}`
  }
}
