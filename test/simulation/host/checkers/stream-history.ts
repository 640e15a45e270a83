/**
 * Checks what an observable of a real client emits.
 * - Each state existed, and the session may read it. A stream ends where it may not.
 * - A state of a subtree that is not stale is the whole subtree at its zxid (W20).
 * - No state is older than what the session had seen at the subscription (C4, C5). States never go back.
 * - States are `stale` while the peer is cut off. In the end the last state is current (W10).
 * - Changes that the session may not read may be missing (W7).
 */
import type { Observable, Subscription } from 'rxjs'
import type { Client } from '../../../../lib/client/client.ts'
import type {
  ChildrenState,
  DataState,
  ExistsState,
  SubtreeState,
  SubtreeZnode,
} from '../../../../lib/client/streams/streams.ts'
import { type Acl, Permission } from '../../../../lib/model/tree/acl.ts'
import { joinPath, parentOf } from '../../../../lib/model/tree/path.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Chain, ZnodeState } from './chain.ts'
import { differs, differsAtAll } from './differences.ts'
import type { SessionHistory } from './session-history.ts'
import type { Verdict } from './verdict.ts'

export type StreamKind = 'data$' | 'exists$' | 'children$' | 'subtree$'
type State = DataState<string> | ExistsState | ChildrenState | SubtreeState<string>

export class StreamHistory {
  readonly kind: StreamKind
  readonly path: string
  readonly #chain: Chain
  readonly #session: SessionHistory
  readonly #subscription: Subscription
  #last: State | undefined
  readonly #beganAt: bigint
  /** What the session had seen when the first subscriber of the shared source arrived. */
  readonly #sharedSince: bigint
  /** How the stream ended. */
  end: string | undefined
  said = 0

  /** The root of the view through which the path is observed. Empty for the client's own. */
  readonly root: string
  readonly #known = new WeakMap<SubtreeZnode<string>, { readonly path: string; readonly parent: string }>()

  constructor(
    kind: StreamKind,
    path: string,
    root: string,
    client: Client<string>,
    session: SessionHistory,
    chain: Chain,
    verdict: Verdict,
    earlier?: StreamHistory,
  ) {
    this.kind = kind
    this.path = path
    this.#chain = chain
    this.#session = session
    this.root = root
    this.#beganAt = session.lastSeen
    this.#sharedSince = earlier === undefined ? this.#beganAt : earlier.#sharedSince
    const view = root === '' ? client : client.chroot(root)
    const stream: Observable<State> = view[kind](path.slice(root.length) || '/')
    this.#subscription = stream.subscribe({
      next: state => verdict.guard(() => this.#next(state)),
      error: error => {
        this.end = error.code
        if (
          (error.code === 'SESSION_EXPIRED' && !session.renews) ||
          (error.code === 'AUTH_FAILED' && session.facts.lied)
        )
          return
        if (error.code === 'NO_AUTH' && this.#mayBeRefused) return
        verdict.report('W10', `${this} ends with ${error.code}: ${error.message}`)
      },
      complete: () => {
        this.end = 'complete'
      },
    })
  }

  get stale(): boolean | undefined {
    return this.#last?.stale
  }

  /** It has no state yet, and the replica of its peer would not refuse one. */
  get awaitsState(): boolean {
    return this.#last === undefined && this.end === undefined && this.#session.facts.proved.trusted
  }

  stop(): void {
    this.#subscription.unsubscribe()
    this.end ??= 'unsubscribed'
  }

  /** How the last state differs from the present one. Undefined if it does not. */
  get behind(): string | undefined {
    if (this.#last === undefined) return 'it has emitted nothing'
    if (this.#last.stale) return this.#mayBeHidden ? undefined : `it is stale since ${this.#last.zxid}`
    // A subtree is read whole only at first, so it may lack any hidden change since the first subscription.
    if (this.#mayHaveMissed(this.kind === 'subtree$' ? this.#sharedSince : this.#last.zxid)) return undefined
    const said = this.#saidBy(this.#last)
    const now = this.#inChain(path => this.#chain.now(path))
    return said === now ? undefined : `it shows ${said}, but the tree has ${now}`
  }

  #next(state: State): void {
    this.said += 1
    const { zxid, stale } = state
    const where = () => `${this} at ${zxid}`
    if (this.end !== undefined) throw new Violation('W10', `${where()} goes on after ${this.end}`)
    if (this.#last !== undefined && zxid < this.#last.zxid)
      throw new Violation('W10', `${where()} goes back, from ${this.#last.zxid}`)
    this.#session.saw(zxid)
    if (this.#last === undefined) this.#beginsWith(state)
    const said = () => this.#saidBy(state)
    const was = () => this.#inChain(path => this.#chain.before(path, zxid))
    if ('znodes' in state) {
      if (!this.#isWhole(state) && !stale && !this.#mayHaveMissed(this.#sharedSince))
        throw new Violation('W20', `${where()} shows ${said()}, but the tree had ${was()}`)
    } else {
      if (said() !== was()) throw new Violation('C5', `${where()} shows ${said()}, but the tree had ${was()}`)
      if (state.exists && !this.#mayRead(this.#chain.before(this.path, zxid)!.acl))
        throw new Violation('C5', `${where()} emits a znode without read permission`)
      if ('value' in state && state.exists) {
        const wrong = differs(this.#chain.before(this.path, zxid), state.value ?? '', state.stat)
        if (wrong !== undefined) throw new Violation('C5', `${where()}: ${wrong}`)
      }
    }
    const last = this.#last
    if (last?.stale === stale && last.zxid === zxid && this.#saidBy(last) === said())
      throw new Violation('W10', `${where()} emits the same state twice`)
    this.#last = state
  }

  /** Checks each znode, and tells whether they are the subtree at that zxid. A comparison of texts takes far longer. */
  #isWhole({ znodes, zxid }: SubtreeState<string>): boolean {
    let isPart = true
    let expected = this.#chain.before(this.path, zxid) === undefined ? 0 : 1
    for (const [shown, znode] of znodes) {
      const { path, parent } = this.#checked(shown, znode)
      const then = this.#chain.before(path, zxid)
      isPart &&= then?.mzxid === znode.stat.mzxid && (path === this.path || znodes.has(parent))
      expected += then?.children.length ?? 0
    }
    return isPart && znodes.size === expected
  }

  /**
   * The first state is at least as new as what the session had seen at the subscription. A stale state, or one of a
   * subtree, may be older if nothing has changed since. Changes that the session may not read do not count (W7).
   */
  #beginsWith(state: State): void {
    const since = this.#beganAt
    if (!('znodes' in state)) {
      if (state.zxid >= since) return
      if (!state.stale)
        throw new Violation('C5', `${this} begins with the state at ${state.zxid}, when its session had seen ${since}`)
    }
    if (!this.#session.facts.proved.trusted) return
    const said = 'znodes' in state ? [...state.znodes].map(([path, znode]) => this.#saidOf(path, znode)) : undefined
    if (said === undefined) {
      const then = this.#inChain(path => this.#chain.before(path, since))
      if (this.#saidBy(state) !== then)
        throw new Violation('C5', `${this} begins with ${this.#saidBy(state)}, when its session had seen ${then}`)
      return
    }
    const reported = new Set(said)
    for (const each of subtree(this.path, path => this.#chain.before(path, since))) {
      const path = each.slice(0, each.lastIndexOf('@'))
      if (reported.has(each) || this.#chain.wasSince(path, since, now => `${path}@${now?.mzxid}` !== each)) continue
      throw new Violation('C5', `${this} begins without ${each}, which its session had seen`)
    }
    for (const each of said) {
      const path = each.slice(0, each.lastIndexOf('@'))
      if (!this.#chain.wasSince(path, since, then => `${path}@${then?.mzxid}` === each))
        throw new Violation('C5', `${this} begins with ${each}, which was over when its session had seen ${since}`)
    }
  }

  /** Also true if the permission is uncertain. */
  #mayRead(acl: Acl): boolean {
    return this.#session.facts.proved.may(acl, Permission.READ) !== false
  }

  /**
   * Whether the session may have lacked permission to read the path at some moment since its last answer. For a
   * subtree, one part is enough.
   */
  get #mayBeRefused(): boolean {
    const { facts, lastSeen } = this.#session
    if (facts.proved.trusted) return false
    if (this.kind === 'subtree$') return true
    const refuses = (acl: Acl | undefined): boolean =>
      acl !== undefined && facts.proved.may(acl, Permission.READ) !== true
    return this.#chain.wasSince(this.path, lastSeen, state => refuses(state?.acl))
  }

  /** Whether a poll may have found a znode of the stream hidden, which makes it stale (W22). */
  get #mayBeHidden(): boolean {
    const { proved } = this.#session.facts
    const isSubtree = this.kind === 'subtree$'
    if (proved.trusted) return false
    return this.#chain.someSince(isSubtree ? this.#sharedSince : this.#last!.zxid, at =>
      [this.path, ...(isSubtree ? this.#chain.below(this.path, at) : [])].some(path => {
        const acl = this.#chain.before(path, at)?.acl
        return acl !== undefined && proved.may(acl, Permission.READ, at) !== true
      }),
    )
  }

  /** Whether a change after `zxid` may have been hidden from the session. */
  #mayHaveMissed(zxid: bigint): boolean {
    const { proved } = this.#session.facts
    if (proved.trusted) return false
    const { path: root, kind } = this
    return this.#chain.behind(zxid).some(entry =>
      entry.changes.some(({ type, path, acl }) => {
        if (kind === 'children$' && type !== 'dataChanged' && path !== '/' && parentOf(path) === root)
          return proved.may(this.#chain.before(root, entry.zxid)?.acl ?? [], Permission.READ, entry.zxid) !== true
        if (path !== root && !(kind === 'subtree$' && path.startsWith(`${root}/`))) return false
        return proved.may(acl!, Permission.READ, entry.zxid) !== true
      }),
    )
  }

  #whole(shown: string): string {
    return shown === '/' && this.root !== '' ? this.root : `${this.root}${shown}`
  }

  #saidBy(state: State): string {
    if ('znodes' in state)
      return [...state.znodes]
        .map(([path, znode]) => this.#saidOf(path, znode))
        .sort()
        .join()
    if (!state.exists) return 'none'
    if ('children' in state) return state.children.join()
    // The mzxid identifies the value. The value itself is compared separately.
    return `@${state.stat.mzxid}`
  }

  #saidOf(shown: string, znode: SubtreeZnode<string>): string {
    return `${this.#checked(shown, znode).path}@${znode.stat.mzxid}`
  }

  /**
   * The whole path of one znode of a subtree, and its parent as shown. Even in a stale state, each must have existed.
   * Unchanged znodes are the same objects again, so each is checked once.
   */
  #checked(shown: string, znode: SubtreeZnode<string>): { readonly path: string; readonly parent: string } {
    const known = this.#known.get(znode)
    if (known !== undefined) return known
    const { value, stat } = znode
    const path = this.#whole(shown)
    const wrong = differsAtAll(this.#chain.before(path, stat.mzxid), value ?? '', stat)
    if (wrong !== undefined) throw new Violation('C5', `${this}: ${path}: ${wrong}`)
    if (!this.#chain.wasSince(path, stat.mzxid, state => state !== undefined && this.#mayRead(state.acl)))
      throw new Violation('C5', `${this}: ${path} is emitted without read permission`)
    const checked = { path, parent: shown === '/' ? '' : parentOf(shown) }
    this.#known.set(znode, checked)
    return checked
  }

  /** The text that the stream's state should have by the chain. */
  #inChain(at: (path: string) => ZnodeState | undefined): string {
    const root = at(this.path)
    if (this.kind === 'subtree$') return subtree(this.path, at).sort().join()
    if (root === undefined) return 'none'
    if (this.kind === 'children$') return root.children.join()
    return `@${root.mzxid}`
  }

  toString(): string {
    return `${this.#session.name} ${this.kind} ${this.path}`
  }
}

function subtree(path: string, at: (path: string) => ZnodeState | undefined): string[] {
  const state = at(path)
  if (state === undefined) return []
  const below = state.children.flatMap(child => subtree(joinPath(path, child), at))
  return [`${path}@${state.mzxid}`, ...below]
}
