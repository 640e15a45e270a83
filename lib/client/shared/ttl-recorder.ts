/**
 * Keeps a record of a map's `ttl`. Imports and restores need it, because they renew each `mtime`.
 *
 * - The record follows the options of the last writer. A map without `ttl` removes it.
 * - It is a TTL znode that writers renew, so that a deleted map leaves nothing for good.
 */
import type { ZooKeeperError } from '../../model/errors.ts'
import { OPEN_ACL_UNSAFE } from '../../model/tree/acl.ts'
import { TTL_MAX_MS } from '../../model/tree/znode.ts'
import type { Clock } from '../../platform/clock.ts'
import { withoutStoreWait } from '../calls/recipe-calls.ts'
import { isTransient } from '../channel/retry.ts'
import type { Client } from '../client.ts'
import type { Mirror } from '../mirror/mirror.ts'
import { type ClientInternals, internalsOf } from '../session/client-internals.ts'
import { except } from '../session/reply-error.ts'
import { raw } from '../values/codec.ts'
import { beforeClose } from './before-close.ts'
import { recordedTtl, recordOf, ttlPathFor } from './recorded-ttl.ts'

const RENEWAL_MS = 86_400_000
/** A record outlasts the last entry by about this time, for an undo and for entries that no sweep has deleted. */
const KEPT_MS = 30 * RENEWAL_MS
const RACES = ['NODE_EXISTS', 'NO_NODE', 'SESSION_EXPIRED', 'CLOSED']
const UNRECORDED =
  'a shared map cannot record its ttl below /zookeeper, so vivarium import would bring expired entries back'

export class TtlRecorder {
  /** The last update, which `close()` awaits. */
  updated: Promise<void> | undefined
  readonly #zk: Client<unknown>
  readonly #internals: ClientInternals
  readonly #mirror: Mirror<unknown>
  readonly #ttl: number | undefined
  #isWriter = false
  #isUpdating = false
  /** The life of the map's znode whose record needs no update, and until when on the client's clock. */
  #checked: { readonly czxid: bigint; readonly until: number } | undefined
  #hasWarned = false

  constructor(zk: Client<unknown>, mirror: Mirror<unknown>, ttl: number | undefined) {
    this.#zk = zk
    this.#internals = internalsOf(zk)
    this.#mirror = mirror
    this.#ttl = ttl
  }

  /** Must precede each write of an entry. */
  expectWrite(): void {
    this.#isWriter = true
  }

  /** Must follow each change of the mirror. The map's znode may come with the first entry. */
  changed(): void {
    const czxid = this.#isWriter && !this.#isUpdating ? this.#mirror.znode('')?.stat.czxid : undefined
    if (czxid === undefined) return
    const now = this.#internals.clock.now()
    if (czxid === this.#checked?.czxid && now < this.#checked.until) return
    this.#checked = { czxid, until: now + RENEWAL_MS }
    this.updated = beforeClose(this.#internals, () => this.#update(czxid))
  }

  async #update(czxid: bigint): Promise<void> {
    this.#isUpdating = true
    try {
      await this.#write(ttlPathFor(this.#zk, this.#mirror.path, czxid))
    } catch (error) {
      const { code } = error as ZooKeeperError
      // The next change of the map makes up for it.
      if (isTransient(code) || RACES.includes(code)) this.#checked = undefined
      else if (this.#ttl !== undefined) this.#warn(code)
    } finally {
      this.#isUpdating = false
    }
  }

  async #write(path: string): Promise<unknown> {
    const zk = withoutStoreWait(this.#internals.withoutChroot() as Client<unknown>).withCodec(raw)
    const ttl = this.#ttl
    // An error would show in the traces of each map without a record.
    if (await zk.exists(path)) {
      const { value, stat } = await zk.get(path)
      if (ttl !== undefined && recordedTtl(value) === ttl)
        return stat.mtime + RENEWAL_MS <= (this.#internals.clock as Clock).wall() && zk.set(path, value)
      await zk.delete(path)
    }
    if (ttl === undefined) return undefined
    const create = (lifeMs?: number) => zk.create(path, recordOf(ttl), { acl: OPEN_ACL_UNSAFE, ttl: lifeMs })
    return (await except('UNIMPLEMENTED', create(Math.min(Math.ceil(ttl) + KEPT_MS, TTL_MAX_MS)))) ?? create()
  }

  #warn(why: string): void {
    if (!this.#hasWarned) this.#internals.warn(UNRECORDED, { path: this.#mirror.path, why })
    this.#hasWarned = true
  }
}
