/**
 * Decides whether a consumer's copy of a subtree is current, for one query.
 *
 * A copy's zxid advances only when its subtree changes. If no znode of the replica was set after that zxid, the copy
 * has them all. If it also has no more znodes than the replica, it has missed no deletion.
 */
import type { Replica } from '../../core/replica.ts'
import type { Access } from '../../core/tree/access.ts'
import type { ConsumerQuery, ConsumerReport, ConsumerState, Finding } from '../../model/messages/consumers.ts'
import { type Acl, type Identities, Permission } from '../../model/tree/acl.ts'
import { isWithin, joinPath } from '../../model/tree/path.ts'
import { later, ZERO, type Zxid, zxidToBigint } from '../../model/zxid.ts'

/** A walk blocks all clients, so one query reads at most this many znodes. */
const ZNODES_MAX = 100_000
const UNREADABLE_MAX = 20

/** A subtree as one client may read it. */
interface Subtree {
  readonly lastSet: bigint
  readonly znodes: number
  /** The paths, in one list for each ACL. */
  readonly unreadable: readonly (readonly string[])[]
}

/** The znodes of a subtree. The tree has one object for each distinct ACL. */
type ZnodesByAcl = Map<Acl, { lastSet: Zxid; readonly paths: string[] }>

export class CopyCheck {
  readonly #replica: Replica
  readonly #access: Access
  readonly #query: ConsumerQuery
  /** By root. Many clients follow the same subtree, and share one walk. */
  readonly #walks = new Map<string, ZnodesByAcl | undefined>()
  #walked = 0

  constructor(replica: Replica, access: Access, query: ConsumerQuery) {
    this.#replica = replica
    this.#access = access
    this.#query = query
  }

  stateOf(report: ConsumerReport, identities: Identities): ConsumerState {
    const consumer = report.consumer!
    const root = this.#replica.tree.get(consumer.path)
    // The mirror has stopped at its hidden root. Waiting is of no use, and a finding without `at` fails every change.
    if (report.copy === undefined && root && !this.#access.permits(root.acl, identities, Permission.READ))
      return {
        ...consumer,
        findings: [...consumer.findings, { kind: 'unreadable', name: consumer.path }],
        isCurrent: true,
        isHidden: true,
      }
    const { path } = this.#query
    const asked = this.#subtree(isWithin(path, consumer.path) ? path : consumer.path, identities)
    const hidden = asked?.unreadable ?? []
    const count = hidden.reduce((sum, paths) => sum + paths.length, 0)
    const unreadable: Finding[] =
      count > UNREADABLE_MAX
        ? [{ kind: 'unreadable', name: `${count} znodes` }]
        : hidden.flat().map(at => ({ kind: 'unreadable', name: at, at }))
    const whole = () => (isWithin(consumer.path, path) ? asked : this.#subtree(consumer.path, identities))
    const isCurrent = asked !== undefined && this.#isCurrent(report, whole)
    const isHidden = count > 0 && asked?.znodes === 0
    return { ...consumer, findings: [...consumer.findings, ...unreadable], isCurrent, ...(isHidden && { isHidden }) }
  }

  #isCurrent({ copy }: ConsumerReport, walk: () => Subtree | undefined): boolean {
    const { since } = this.#query
    if (copy === undefined || zxidToBigint(this.#replica.zxid) < BigInt(since ?? 0)) return false
    if (since !== undefined && BigInt(copy.zxid) >= BigInt(since)) return true
    const subtree = walk()
    return subtree?.znodes === copy.znodes && subtree.lastSet <= BigInt(copy.zxid)
  }

  /** Undefined at the limit. */
  #subtree(root: string, identities: Identities): Subtree | undefined {
    // For a further client, each ACL costs as much as a znode.
    if (this.#walks.has(root)) this.#walked += this.#walks.get(root)?.size ?? 0
    else this.#walks.set(root, this.#walk(root))
    const byAcl = this.#walks.get(root)
    if (byAcl === undefined || (byAcl.size > 1 && this.#walked > ZNODES_MAX)) return undefined
    const unreadable: string[][] = []
    let lastSet = ZERO
    let znodes = 0
    for (const [acl, group] of byAcl) {
      if (this.#access.permits(acl, identities, Permission.READ)) {
        lastSet = later(lastSet, group.lastSet)
        znodes += group.paths.length
      } else unreadable.push(group.paths)
    }
    return { lastSet: zxidToBigint(lastSet), znodes, unreadable }
  }

  #walk(root: string): ZnodesByAcl | undefined {
    const { tree } = this.#replica
    const paths = tree.has(root) ? [root] : []
    const byAcl: ZnodesByAcl = new Map()
    for (const path of paths) {
      const { acl, mzxid } = tree.get(path)!
      const group = byAcl.getOrInsertComputed(acl, () => ({ lastSet: ZERO, paths: [] }))
      group.lastSet = later(group.lastSet, mzxid)
      group.paths.push(path)
      for (const name of tree.childrenOf(path)) {
        if (++this.#walked > ZNODES_MAX) return undefined
        paths.push(joinPath(path, name))
      }
    }
    return byAcl
  }
}
