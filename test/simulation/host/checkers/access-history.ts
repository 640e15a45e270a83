/**
 * Checks access against the ACLs of the committed sequence, at any zxid at which the call can have run (C1, C5).
 * - A refused call lacked a permission.
 * - A successful call had all its permissions.
 */
import type { Acl } from '../../../../lib/model/tree/acl.ts'
import { shown } from '../../checkers/calls/model-access.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Chain, ZnodeState } from './chain.ts'
import type { Proved } from './proved.ts'

/**
 * A permission that a call needs. A call needs all of its permissions. If the znode does not exist, the call fails for
 * another reason.
 */
export interface Need {
  readonly path: string
  readonly wanted: number
}

export class AccessHistory {
  readonly #chain: Chain
  readonly #proved: Proved

  constructor(chain: Chain, proved: Proved) {
    this.#chain = chain
    this.#proved = proved
  }

  /** @param needs undefined for a call of several requests, each with its own needs */
  refused(what: string, row: string, needs: readonly Need[] | undefined, since: bigint): void {
    const lacking = (at: bigint): boolean => needs!.some(need => this.#may(need, at) !== true)
    const explained = needs === undefined ? !this.#proved.trusted : this.#chain.someSince(since, lacking)
    if (!explained) throw new Violation(row, `${what} is refused: NO_AUTH, but it has had permission since ${since}`)
  }

  /** @param at the zxid of the state in which the call ran */
  given(what: string, row: string, needs: readonly Need[], at: bigint): void {
    const lacking = needs.find(need => this.#may(need, at) === false)
    if (lacking !== undefined)
      throw new Violation(row, `${what} succeeds, but ${lacking.path} at ${at} denies ${lacking.wanted}`)
  }

  /** Whether the session had permission for what it read. */
  isGiven(state: ZnodeState | undefined, wanted: number): boolean {
    return state === undefined || this.#proved.may(state.acl, wanted) !== false
  }

  /** Whether the session could see this ACL at some time since `since`. */
  isShown(path: string, acl: Acl, aversion: number, since: bigint): boolean {
    const text = JSON.stringify(acl)
    const views = [this.#proved.certain(), this.#proved.possible]
    return this.#chain.wasSince(
      path,
      since,
      state => state?.stat.aversion === aversion && views.some(each => JSON.stringify(shown(state.acl, each)) === text),
    )
  }

  #may({ path, wanted }: Need, at: bigint): boolean | undefined {
    const state = this.#chain.before(path, at)
    return state === undefined ? true : this.#proved.may(state.acl, wanted)
  }
}
