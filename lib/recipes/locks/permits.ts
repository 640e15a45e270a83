/**
 * The permits of a semaphore in the tree, in the layout of Curator's InterProcessSemaphoreV2:
 * - `leases/` has one ephemeral znode a permit. Whoever creates one is first in `locks/`, which is an ordinary lock.
 * - The data of `leases` are the number of permits in digits, as kazoo writes it. They are written once, by a contender
 *   that is first in `locks/`, and every grant checks them.
 */
import { map, type Observable } from 'rxjs'
import { op } from '../../client/calls/transaction.js'
import { type ClientPorts, portsOf } from '../../client/session/client-internals.js'
import { text } from '../../client/values/codec.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import { joinPath } from '../../model/tree/path.js'
import type { Place } from '../lease/contender.js'
import { Lease } from '../lease/lease.js'
import { ownPaths, settledPaths, uuid } from '../lease/protected-names.js'
import { answered, untilEnd } from '../lease/scope.js'
import { stateWhere } from '../lease/state-where.js'
import { membersBelow } from '../lease/wait-queue-view.js'
import { type AnyClient, inContainers } from '../lease/znodes.js'
import type { PermitMember } from './semaphore.js'

const LEASE = '-lease-'
/** The step of a grant that checks the number of permits. */
const AGREEMENT = 1

export class Permits {
  readonly path: string
  readonly #zk: AnyClient
  readonly #ports: ClientPorts
  readonly #total: number
  readonly #leases: string

  constructor(zk: AnyClient, path: string, total: number) {
    this.#zk = zk
    this.#ports = portsOf(zk)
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
        // Curator's clients create their znode before there is room for it. The last one then waits.
        return [...holders.values()]
          .sort((a, b) => a.since.getTime() - b.since.getTime())
          .filter(({ permits }) => {
            left -= permits
            return left >= 0
          })
      }),
    )
  }

  /** How many permits are taken, and the children of `locks`, at one moment. */
  async usage(locks: string, signal: AbortSignal): Promise<{ taken: number; locks: readonly string[] }> {
    const reads = [op.getChildren(this.#leases), op.getChildren(locks)] as const
    const [taken, contenders] = (await answered(this.#ports, signal, () => this.#zk.multiRead(reads, { signal }))).map(
      found => {
        if (hasCode(found, 'NO_NODE')) return []
        if (found instanceof ZooKeeperError) throw found
        return (found as { readonly children: readonly string[] }).children
      },
    )
    return { taken: taken!.length, locks: contenders! }
  }

  /**
   * The version of the data that say how many permits there are. Undefined if nobody has said it yet.
   * Rejects with BAD_ARGUMENTS if it is another number.
   */
  async agreement(signal: AbortSignal): Promise<number | undefined> {
    try {
      const { value, stat } = await answered(this.#ports, signal, () => this.#zk.at(this.#leases, text).get({ signal }))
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
   * Waits for free permits and takes them, for the contender that is first in `locks`. Its place is given up in the same
   * transaction. Resolves with undefined if the place is gone.
   */
  async take(place: Place, wanted: number, name: string, signal: AbortSignal): Promise<Lease | undefined> {
    for (;;) {
      const version = await this.#agree(signal)
      const room = await stateWhere(
        this.#zk.children$(this.#leases),
        ({ children }) => children.length + wanted <= this.#total,
        signal,
        place.session,
      )
      if (room === undefined) return undefined
      try {
        return await this.#create(place, wanted, name, version, signal)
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
      await answered(this.#ports, signal, () => inContainers(this.#zk, this.#leases, signal, writeTotal))
    }
  }

  async #create(
    place: Place,
    wanted: number,
    name: string,
    version: number,
    signal: AbortSignal,
  ): Promise<Lease | undefined> {
    const [zk, ports, leases] = [this.#zk, this.#ports, this.#leases]
    const prefix = `_c_${uuid(ports.random)}${LEASE}`
    const permit = op.create(joinPath(leases, prefix), name, { ephemeral: true, sequential: true })
    // The second step is AGREEMENT.
    const steps = [
      op.delete(place.path),
      op.check(leases, { version }),
      ...Array.from({ length: wanted }, () => permit),
    ]
    let taken: readonly string[] | undefined
    const remove = async (over: AbortSignal): Promise<void> => {
      const paths = taken ?? (await settledPaths(zk, ports, leases, prefix, over))
      const removals = paths.map(path => answered(ports, over, () => zk.delete(path, { ifExists: true, signal: over })))
      await Promise.all(removals)
    }
    const leave = (): Promise<void> => untilEnd(place.session, remove)
    try {
      taken = await answered(ports, signal, async () => {
        try {
          await zk.withCodec(text).multi(steps, { signal })
        } catch (error) {
          // If an attempt without an answer has taken effect, the place is gone too, and the permits are there.
          if (!hasCode(error, 'NO_NODE') || (error as ZooKeeperError).index !== 0) throw error
        }
        return ownPaths(zk, ports, leases, prefix, signal)
      })
      const [path, ...others] = taken
      const stat = path === undefined ? undefined : await answered(ports, signal, () => zk.exists(path, { signal }))
      if (path !== undefined && stat?.ephemeralOwner === place.session.id) {
        return new Lease({ zk, path, stat, others, session: place.session, leave })
      }
      // The session ended in between. Permits of the next one are given up.
      await remove(signal)
      return undefined
    } catch (error) {
      leave().catch(() => undefined)
      throw error
    }
  }
}
