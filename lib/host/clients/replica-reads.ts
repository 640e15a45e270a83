/**
 * Reads of the replica for a client that has no session yet (C27).
 *
 * - A replica that started empty has no state until the peer has served. Its znodes are unknown, not missing.
 * - A replica that is damaged, or known to differ from the others, has no state either.
 * - ACLs apply as they are in that state.
 */
import { NO_NODE } from '../../core/operations/operation.ts'
import type { Access } from '../../core/tree/access.ts'
import type { LookUpRequest } from '../../model/messages/request.ts'
import { errorResponse, type Response, type ResponseAt } from '../../model/messages/response.ts'
import { type Identities, Permission } from '../../model/tree/acl.ts'
import { bytesOfData } from '../../model/tree/znode-data.ts'
import { sameZxid, ZERO } from '../../model/zxid.ts'
import type { SteppedCore } from '../stepped-core.ts'

export class ReplicaReads {
  readonly #core: Pick<SteppedCore, 'replica' | 'status'>
  readonly #access: Pick<Access, 'permits'>
  readonly #replayed: Promise<void>
  readonly #startedEmpty: boolean
  #hasServed = false

  /** @param replayed resolves when the replica has reached the commit point of the last run */
  constructor(core: Pick<SteppedCore, 'replica' | 'status'>, access: Pick<Access, 'permits'>, replayed: Promise<void>) {
    this.#core = core
    this.#access = access
    this.#replayed = replayed
    this.#startedEmpty = sameZxid(core.status.committed, ZERO)
  }

  /** True if the replica has the last state that this peer knows to be committed. */
  get hasState(): boolean {
    const { diverged, repairing, replaying } = this.#core.status
    return !diverged && (this.#hasServed || !(this.#startedEmpty || repairing || replaying))
  }

  serving(serving: boolean): void {
    this.#hasServed ||= serving
  }

  /** See `Channel.readReplica`. */
  async read(request: LookUpRequest, identities: Identities): Promise<ResponseAt | undefined> {
    await this.#replayed
    return this.hasState ? { zxid: this.#core.replica.zxid, response: this.#answer(request, identities) } : undefined
  }

  #answer({ kind, path }: LookUpRequest, identities: Identities): Response {
    const { tree } = this.#core.replica
    const znode = tree.get(path)
    if (znode === undefined) return NO_NODE
    if (!this.#access.permits(znode.acl, identities, Permission.READ)) return errorResponse('NO_AUTH')
    const stat = tree.statOf(path, znode)
    if (kind === 'getData') return { kind: 'data', data: bytesOfData(znode.data), stat }
    return kind === 'exists' ? { kind: 'stat', stat } : { kind: 'children', children: [...tree.childrenOf(path)], stat }
  }
}
