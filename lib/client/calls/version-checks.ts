/**
 * The checks of `transact` for Apache ZooKeeper, whose `multi` compares only versions.
 *
 * - First one multiRead compares all reads by zxid. That is enough for a read-only transaction.
 * - The steps built here cover the round trip from that read to the commit. They miss only a znode that is deleted and
 *   recreated in that window and reaches the same version.
 * - The steps leave no znode behind, but watches fire for the probe znodes that they create and delete.
 */
import { ZooKeeperError } from '../../model/errors.ts'
import type { CheckRequest, MultiStep } from '../../model/messages/request.ts'
import type { ChildrenResponse, DataResponse } from '../../model/messages/response.ts'
import { joinPath, parentOf } from '../../model/tree/path.ts'
import { sameZxid } from '../../model/zxid.ts'
import type { CallScope } from '../session/session-types.ts'
import type { Requests } from './requests.ts'

type Found = DataResponse | ChildrenResponse | undefined

const COUNTER_PREFIX = '.transact-'

export class VersionChecks {
  readonly #requests: Requests
  readonly #scope: CallScope

  constructor(requests: Requests, scope: CallScope) {
    this.#requests = requests.whole
    this.#scope = scope
  }

  /** Returns the substitute steps for each check, or undefined for a check that already fails. */
  async stepsFor(checks: readonly CheckRequest[], writes: readonly MultiStep[]): Promise<(MultiStep[] | undefined)[]> {
    const [, found] = await Promise.all([this.#requests.sync('/', this.#scope), this.#read(checks)])
    return Promise.all(
      checks.map(async (check, at) => {
        const znode = found[at]
        if (!holds(check, znode)) return undefined
        if (writes.length === 0) return []
        if (znode === undefined) return this.#absent(check.path, writes)
        if (znode.kind === 'children') return this.#sameChildren(check.path, znode)
        return [this.#requests.checkStep(check.path, check.read && znode.stat.version)]
      }),
    )
  }

  async #read(checks: readonly CheckRequest[]): Promise<Found[]> {
    const ops = checks.map(
      ({ path, read }) => ({ kind: read?.of === 'children' ? 'getChildren' : 'get', path }) as const,
    )
    const results = await this.#requests.multiRead(ops, this.#scope, (_, result) => result)
    return results.map(result => {
      if (!(result instanceof ZooKeeperError)) return result
      if (result.code === 'NO_NODE') return undefined
      throw result
    })
  }

  /** Proves absence by creating and deleting the znode. If the transaction creates it anyway, that is the check. */
  async #absent(path: string, writes: readonly MultiStep[]): Promise<MultiStep[]> {
    if (writes.find(step => step.path === path)?.kind === 'create') return []
    const parent = await this.#requests.exists(parentOf(path), this.#scope)
    if (parent === undefined) return this.#absent(parentOf(path), [])
    if (parent.ephemeralOwner !== 0n) return [this.#requests.checkStep(parentOf(path))]
    return [this.#requests.createStep(path, null, {}), this.#requests.deleteStep(path)]
  }

  /**
   * No child was deleted if each still exists. None was added if a sequential probe gets the expected number: the count
   * of children ever created. `cversion` counts both creations and deletions.
   */
  #sameChildren(path: string, { children, stat }: ChildrenResponse): MultiStep[] {
    const requests = this.#requests
    if (stat.ephemeralOwner !== undefined) return [requests.checkStep(path)]
    const number = String(((stat.cversion + stat.numChildren) >>> 0) / 2).padStart(10, '0')
    return [
      ...children.map(name => requests.checkStep(joinPath(path, name))),
      requests.createStep(joinPath(path, COUNTER_PREFIX), null, { sequential: true }),
      requests.deleteStep(joinPath(path, COUNTER_PREFIX + number)),
    ]
  }
}

function holds({ read }: CheckRequest, znode: Found): boolean {
  if (znode === undefined || read?.of === 'absence') return znode === undefined && read?.of === 'absence'
  return read === undefined || sameZxid(read.zxid, read.of === 'data' ? znode.stat.mzxid : znode.stat.pzxid)
}
