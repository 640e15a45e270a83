/**
 * Rules that the committed sequence must keep, whatever the clients requested:
 * - C11: the numbers of sequential znodes rise.
 * - C16: a session that has ended changes nothing.
 * - S4: every ephemeral has a live session.
 * - S9: a session does not expire while its client is attached to a healthy ensemble.
 */
import type { Replica } from '../../../../lib/core/replica.ts'
import { sessionIdToBigint } from '../../../../lib/model/ids.ts'
import type { TreeChange } from '../../../../lib/model/messages/watch-event.ts'
import { parentOf } from '../../../../lib/model/tree/path.ts'
import { sessionOf } from '../../../../lib/model/tree/znode.ts'
import { zxidToBigint } from '../../../../lib/model/zxid.ts'
import { Violation } from '../../checkers/violation.ts'

export interface RuleEntry {
  readonly zxid: bigint
  readonly session: bigint
  /** 0 for a txn of the ensemble itself. */
  readonly cxid: number
  readonly changes: readonly TreeChange[]
  readonly closed: bigint | undefined
}

/** The names that the workload gives to sequential znodes. */
const SEQUENTIAL = /\/[sm]-(\d{10})$/

export class ChainRules {
  /** Whether the client of this session has been attached to a healthy ensemble for much longer than its timeout. */
  mayNotExpire: (session: bigint) => boolean = () => false
  readonly #closed = new Map<bigint, bigint>()
  /** The last number under each parent. The numbers restart if the parent is created again. */
  readonly #numbers = new Map<string, number>()

  /** @param ref the replica after this txn */
  committed({ zxid, session, cxid, changes, closed }: RuleEntry, ref: Replica): void {
    const ended = this.#closed.get(session)
    if (ended !== undefined && changes.length > 0)
      throw new Violation('C16', `session ${session} ended at ${ended}, and ${changes[0]!.path} changes at ${zxid}`)
    for (const { type, path } of changes) if (type === 'created') this.#created(path, zxid, ref)
    if (closed === undefined) return
    if (cxid === 0 && this.mayNotExpire(closed))
      throw new Violation('S9', `session ${closed} expires at ${zxid}, while attached to a healthy ensemble`)
    this.#closed.set(closed, zxid)
    for (const [path, { owner }] of ref.tree.entries()) {
      const of = sessionOf(owner)
      if (of !== undefined && sessionIdToBigint(of) === closed)
        throw new Violation('S4', `${path} is left when its session ${closed} ends at ${zxid}`)
    }
  }

  /** A restore has lost commits, so numbers repeat, and a session may be open again. */
  wentBack(): void {
    this.#closed.clear()
    this.#numbers.clear()
  }

  #created(path: string, zxid: bigint, { tree, sessions }: Replica): void {
    const znode = tree.get(path)
    const owner = znode && sessionOf(znode.owner)
    if (owner !== undefined && !sessions.has(owner))
      throw new Violation('S4', `${path} is created at ${zxid} for session ${owner}, which does not exist`)
    const number = Number(SEQUENTIAL.exec(path)?.[1] ?? -1)
    const parent = tree.get(parentOf(path))
    if (number < 0 || parent === undefined) return
    const key = `${parentOf(path)} ${zxidToBigint(parent.czxid)}`
    const last = this.#numbers.get(key) ?? -1
    if (number <= last) throw new Violation('C11', `${path} is created at ${zxid}, after number ${last}`)
    this.#numbers.set(key, number)
  }
}
