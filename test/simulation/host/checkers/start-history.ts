/**
 * Checks the state streams and the mirror of one client that was opened with `wait: false` (C27).
 * - Each state is the committed one at its zxid. None is older than the peer's commit point.
 * - No state goes back. A stream is stale until the client has a session.
 * - A peer that has never had a leader shows no state.
 * - With a commit point, each emits without a quorum. In the end each is live.
 */
import type { Observable } from 'rxjs'
import type { Client } from '../../../../lib/client/client.ts'
import type { Mirror } from '../../../../lib/client/mirror/mirror.ts'
import type { StateOrigin } from '../../../../lib/client/streams/streams.ts'
import type { PeerHost } from '../../../../lib/host/peer-host.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Chain, ZnodeState } from './chain.ts'
import type { Verdict } from './verdict.ts'

const PATH = '/a'

interface StartDependencies {
  readonly host: PeerHost
  /** What the peer knew to be committed when the client was opened. 0n for an empty or damaged disk. */
  readonly commitPoint: bigint
  readonly chain: Chain
  readonly verdict: Verdict
}

export class StartHistory {
  readonly #name: string
  readonly #dependencies: StartDependencies
  /** The last state of each stream, undefined before the first. */
  readonly #last = new Map<string, StateOrigin | undefined>()
  #mirror: Mirror<string> | undefined

  constructor(name: string, client: Client<string>, dependencies: StartDependencies) {
    this.#name = name
    this.#dependencies = dependencies
    const follow = <S extends StateOrigin>(
      kind: string,
      states: Observable<S>,
      shows: (state: S, was: ZnodeState | undefined) => boolean,
    ): void => {
      this.#last.set(kind, undefined)
      this.#observe(kind, states, state => {
        if (!state.stale && client.session.id === 0n) throw this.#violation(kind, 'is live without a session')
        this.#next(kind, state, was => shows(state, was))
      })
    }
    follow('data$', client.data$(PATH), ({ stat }, was) => stat?.mzxid === was?.mzxid)
    follow('children$', client.children$(PATH), ({ children }, was) => `${children}` === `${was?.children ?? []}`)
    this.#last.set('mirror', undefined)
    const opened = (mirror: Mirror<string>): void => {
      this.#mirror = mirror
      this.#observe('mirror', mirror.snapshot$, now => {
        const state = { zxid: now.zxid, stale: mirror.state !== 'live' }
        this.#next('mirror', state, was => now.znode('')?.stat.mzxid === was?.mzxid)
      })
    }
    client.mirror(PATH).then(opened, error => this.#ended('mirror', error))
  }

  /** The streams that the replica owes a state, whether or not there is a quorum. */
  get silent(): string[] {
    const { commitPoint, host } = this.#dependencies
    if (commitPoint === 0n || host.core.status.diverged) return []
    return [...this.#last].filter(([, state]) => state === undefined).map(([kind]) => kind)
  }

  get isLive(): boolean {
    const isStreamLive = (kind: string): boolean => this.#last.get(kind)?.stale === false
    return this.#mirror?.state === 'live' && isStreamLive('data$') && isStreamLive('children$')
  }

  #observe<V>(kind: string, stream: Observable<V>, check: (value: V) => void): void {
    stream.subscribe({
      next: value => this.#dependencies.verdict.guard(() => check(value)),
      error: error => this.#ended(kind, error),
    })
  }

  #next(kind: string, state: StateOrigin, isLike: (was: ZnodeState | undefined) => boolean): void {
    const { chain, commitPoint, host } = this.#dependencies
    const { zxid } = state
    const earliest = this.#last.get(kind)?.zxid ?? commitPoint
    if (zxid < earliest) throw this.#violation(kind, `goes back from ${earliest} to ${zxid}`)
    if (zxid === 0n && host.core.status.epoch === 0) throw this.#violation(kind, 'shows an empty replica')
    if (!isLike(chain.before(PATH, zxid))) throw this.#violation(kind, `shows what the tree did not have at ${zxid}`)
    this.#last.set(kind, state)
  }

  /** The client renews its sessions, so only its end may fail a stream. */
  #ended(kind: string, { code }: { readonly code: string }): void {
    if (code !== 'CLOSED') this.#dependencies.verdict.report('C27', `${this.#name} ${kind} ends with ${code}`)
  }

  #violation(kind: string, what: string): Violation {
    return new Violation('C27', `${this.#name} ${kind} ${what}`)
  }
}
