/**
 * Keeps a map's `ttl` in the data of its parent znode. Imports and restores need it, because they renew each `mtime`.
 *
 * - The record follows the options of the last writer. A map without `ttl` removes it.
 * - Other data of the parent stay as they are.
 */
import type { ZooKeeperError } from '../../model/errors.js'
import { withoutStoreWait } from '../calls/recipe-calls.js'
import { isTransient } from '../channel/retry.js'
import type { Client } from '../client.js'
import type { Mirror } from '../mirror/mirror.js'
import { internalsOf } from '../session/client-internals.js'
import { raw } from '../values/codec.js'
import { beforeClose } from './before-close.js'
import { recordedTtl, recordOf } from './recorded-ttl.js'

const UNRECORDED =
  'a shared map cannot record its ttl in the data of its znode, so vivarium import would bring expired entries back'

export class TtlRecord {
  /** The last update, which `close()` awaits. */
  updated: Promise<void> | undefined
  readonly #zk: Client<unknown>
  readonly #mirror: Mirror<unknown>
  readonly #ttl: number | undefined
  #isDue = false
  #isUpdating = false
  /** The `mzxid` of the parent that needs no update. */
  #checked: bigint | undefined
  #hasWarned = false

  constructor(zk: Client<unknown>, mirror: Mirror<unknown>, ttl: number | undefined) {
    this.#zk = zk
    this.#mirror = mirror
    this.#ttl = ttl
  }

  /** Must precede each write of an entry. */
  expectWrite(): void {
    this.#isDue = true
  }

  /** Must follow each change of the mirror. The parent may come with the first entry. */
  changed(): void {
    const stat = this.#isDue && !this.#isUpdating ? this.#mirror.znode('')?.stat : undefined
    if (stat === undefined) return
    this.#isDue = false
    if (stat.mzxid === this.#checked || (this.#ttl === undefined && stat.dataLength === 0)) return
    this.updated = beforeClose(internalsOf(this.#zk), () => this.#update(stat.mzxid))
  }

  async #update(seen: bigint): Promise<void> {
    const [zk, { path }, ttl] = [withoutStoreWait(this.#zk).withCodec(raw), this.#mirror, this.#ttl]
    this.#isUpdating = true
    try {
      const { value, stat } = await zk.get(path)
      const recorded = recordedTtl(value)
      this.#checked = stat.mzxid
      if (recorded === ttl) return
      if (recorded === undefined && stat.dataLength > 0) return this.#warn('the znode has other data')
      const data = ttl === undefined ? undefined : recordOf(ttl)
      this.#checked = (await zk.set(path, data, { version: stat.version })).mzxid
    } catch (error) {
      // The next write of an entry makes up for it, unless the cause lasts.
      const { code } = error as ZooKeeperError
      const passes = isTransient(code) || ['BAD_VERSION', 'NO_NODE', 'SESSION_EXPIRED', 'CLOSED'].includes(code)
      this.#checked = passes ? undefined : seen
      if (!passes && ttl !== undefined) this.#warn(code)
    } finally {
      this.#isUpdating = false
    }
  }

  #warn(why: string): void {
    if (!this.#hasWarned) internalsOf(this.#zk).warn(UNRECORDED, { path: this.#mirror.path, why })
    this.#hasWarned = true
  }
}
