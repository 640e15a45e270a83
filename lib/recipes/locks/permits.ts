/**
 * The permits of a semaphore in the tree, in the layout of Curator's InterProcessSemaphoreV2:
 * - `leases/` has one ephemeral znode per permit. Only the holder of `locks/`, an ordinary lock, creates them.
 * - `leases` holds the number of permits in digits, as kazoo writes it. A holder of `locks/` writes it once, and every
 *   grant checks it.
 */
import { map, type Observable } from 'rxjs'
import { op } from '../../client/calls/transaction.js'
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.js'
import { text } from '../../client/values/codec.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import { joinPath } from '../../model/tree/path.js'
import type { OwnContender } from '../lease/contender.js'
import { Lease } from '../lease/lease.js'
import { answered, stateWhere, untilEnd } from '../lease/scope.js'
import { type LineMember, membersBelow } from '../lease/wait-queue-view.js'
import { type AnyClient, inContainers, ownPaths, settledPaths, uuid } from '../lease/znodes.js'

export interface PermitMember extends LineMember {
  /** How many permits it holds or waits for. */
  readonly permits: number
}

const LEASE = '-lease-'
/** The index of the step that checks the number of permits. */
const AGREEMENT = 1

export class Permits {
  readonly path: string
  readonly #zk: AnyClient
  readonly #internals: ClientInternals
  readonly #total: number
  readonly #leases: string

  constructor(zk: AnyClient, path: string, total: number) {
    this.#zk = zk
    this.#internals = internalsOf(zk)
    this.path = path
    this.#total = total
    this.#leases = joinPath(path, 'leases')
  }

  get holders$(): Observable<readonly PermitMember[]> {
    return membersBelow(this.#zk, this.#leases).pipe(
      map(leases => {
        const holders = new Map<string, PermitMember>()
        for (const [name, lease] of leases) {
          const owner = name.slice(0, name.includes(LEASE) ? name.lastIndexOf(LEASE) : undefined)
          const { permits, ...first } = holders.get(owner) ?? { ...lease, permits: 0 }
          holders.set(owner, { ...first, permits: permits + 1 })
        }
        let left = this.#total
        // A Curator client creates its znode before a permit is free, and then waits. Leave it out.
        return [...holders.values()]
          .sort((a, b) => a.since.getTime() - b.since.getTime())
          .filter(({ permits }) => {
            left -= permits
            return left >= 0
          })
      }),
    )
  }

  /** Atomically reads how many permits are taken, and the children of `locks`. */
  async usage(locks: string, signal: AbortSignal): Promise<{ taken: number; locks: readonly string[] }> {
    const reads = [op.getChildren(this.#leases), op.getChildren(locks)] as const
    const [taken, contenders] = (
      await answered(this.#internals, signal, () => this.#zk.multiRead(reads, { signal }))
    ).map(found => {
      if (hasCode(found, 'NO_NODE')) return []
      if (found instanceof ZooKeeperError) throw found
      return (found as { readonly children: readonly string[] }).children
    })
    return { taken: taken!.length, locks: contenders! }
  }

  /**
   * The version of the znode that holds the number of permits. Undefined if no number is written yet.
   * Rejects with BAD_ARGUMENTS if the number differs from this client's.
   */
  async agreement(signal: AbortSignal): Promise<number | undefined> {
    try {
      const { value, stat } = await answered(this.#internals, signal, () =>
        this.#zk.at(this.#leases, text).get({ signal }),
      )
      if (value === undefined || value === '') return undefined
      if (value === `${this.#total}`) return stat.version
      const message = `Semaphore ${this.path}: it has ${value} permits, and this client says ${this.#total}. All must agree`
      throw new ZooKeeperError('BAD_ARGUMENTS', message, { path: this.path })
    } catch (error) {
      if (hasCode(error, 'NO_NODE')) return undefined
      throw error
    }
  }

  /**
   * Waits for free permits and takes them, for the holder of `locks`. The same transaction deletes its contender znode.
   * Resolves with undefined if that znode is gone.
   */
  async take(contender: OwnContender, wanted: number, name: string, signal: AbortSignal): Promise<Lease | undefined> {
    for (;;) {
      const version = await this.#agree(signal)
      const room = await stateWhere(
        this.#zk.children$(this.#leases),
        ({ children }) => children.length + wanted <= this.#total,
        signal,
        contender.session,
      )
      if (room === undefined) return undefined
      try {
        return await this.#create(contender, wanted, name, version, signal)
      } catch (error) {
        // `leases` was deleted or changed since it was read.
        if (!(error instanceof ZooKeeperError) || error.index !== AGREEMENT) throw error
      }
    }
  }

  async #agree(signal: AbortSignal): Promise<number> {
    const leases = this.#zk.at(this.#leases, text)
    for (;;) {
      const version = await this.agreement(signal)
      if (version !== undefined) return version
      const writeTotal = async (): Promise<void> => {
        const total = `${this.#total}`
        await leases.create(total, { container: true, ifMissing: true, signal })
        // Curator's clients create it without data.
        const { value, stat } = await leases.get({ signal })
        if (value === undefined || value === '') await leases.set(total, { version: stat.version, signal })
      }
      await answered(this.#internals, signal, () => inContainers(this.#zk, this.#leases, signal, writeTotal))
    }
  }

  async #create(
    contender: OwnContender,
    wanted: number,
    name: string,
    version: number,
    signal: AbortSignal,
  ): Promise<Lease | undefined> {
    const [zk, internals, leases] = [this.#zk, this.#internals, this.#leases]
    const prefix = `_c_${uuid(internals.random)}${LEASE}`
    const permit = op.create(joinPath(leases, prefix), name, { ephemeral: true, sequential: true })
    // The second step is AGREEMENT.
    const steps = [
      op.delete(contender.path),
      op.check(leases, { version }),
      ...Array.from({ length: wanted }, () => permit),
    ]
    let taken: readonly string[] | undefined
    const remove = async (over: AbortSignal): Promise<void> => {
      const paths = taken ?? (await settledPaths(zk, leases, prefix, over))
      const removals = paths.map(path =>
        answered(internals, over, () => zk.delete(path, { ifExists: true, signal: over })),
      )
      await Promise.all(removals)
    }
    const leave = (): Promise<void> => untilEnd(contender.session, remove)
    try {
      taken = await answered(internals, signal, async () => {
        try {
          await zk.withCodec(text).multi(steps, { signal })
        } catch (error) {
          // If an unanswered attempt took effect, the contender's znode is gone and the permits exist.
          if (!hasCode(error, 'NO_NODE') || (error as ZooKeeperError).index !== 0) throw error
        }
        return ownPaths(zk, leases, prefix, signal)
      })
      const [path, ...others] = taken
      const stat = path === undefined ? undefined : await answered(internals, signal, () => zk.exists(path, { signal }))
      if (path !== undefined && stat?.ephemeralOwner === contender.session.id) {
        return new Lease({ zk, path, stat, others, session: contender.session, leave })
      }
      // The session ended meanwhile. Release any permits that the next session took.
      await remove(signal)
      return undefined
    } catch (error) {
      leave().catch(() => undefined)
      throw error
    }
  }
}
