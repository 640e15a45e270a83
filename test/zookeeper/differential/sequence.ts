/**
 * Generates a random sequence from a seed: sessions that connect, send batches of requests and leave.
 * - Each seed has a profile. Some have ACLs of every kind and no watches, others watches and open ACLs.
 * - A reference before 3.9 is not sent requests that would make the rest incomparable: see `#old`.
 */

import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { Xid } from '../../../lib/zookeeper/jute/op-codes.ts'
import type { Acl, AclEntry, Asked, CreateAsked, ReadStepAsked, StepAsked, WatchLists } from './asked.ts'
import { OPEN, Values } from './values.ts'
import { hasChange } from './version.ts'

export const SESSIONS = 3

export type Step =
  /** Sends all requests at once on one connection. Then every session receives its events. */
  | { readonly kind: 'batch'; readonly session: number; readonly asked: readonly Asked[] }
  /** The connection is lost and reopened, with `hop` at the next server. `first` is sent before the server answers. */
  | { readonly kind: 'reconnect'; readonly session: number; readonly hop: boolean; readonly first: readonly Asked[] }
  /** The connection is lost. It is reopened for the session's next request. */
  | { readonly kind: 'lost'; readonly session: number }
  /** The client reconnects with a session that it has closed. */
  | { readonly kind: 'revenant'; readonly session: number }
  /** Another client opens a session with this timeout and closes it. */
  | { readonly kind: 'extraSession'; readonly timeOut: number }
  /** Another client tries to take over the session with a wrong password. */
  | { readonly kind: 'intruder'; readonly session: number }
  /** The client reconnects while its earlier connection is still open. */
  | { readonly kind: 'twice'; readonly session: number }
  /** Sends bytes that are not a frame. */
  | { readonly kind: 'broken'; readonly session: number; readonly hex: string }
  /** A client connects that claims to have seen a future zxid. */
  | { readonly kind: 'prophet' }

/** The superuser's credentials, on both servers. */
export const SUPER = 'super:everything'

type Mood = 'watches' | 'permissions' | 'both' | 'quotas'
type Sort = 'standard' | 'persistent' | 'recursive'
/** The body of a check of `/`. */
const ROOT_UNCHANGED = '000000012fffffffff'
/** The body of a setWatches with a zxid and without its lists. */
const NO_LISTS = '0000000000000000ffffffffffffffffffffffffffffffffffffffff'
/** The body of a request with a null path, followed by zeros. */
const NO_PATH = 'ffffffff00000000000000000000000000000000'
const SORTS: readonly Sort[] = ['standard', 'persistent', 'recursive']

/** @param version of the reference */
export function sequenceOf(seed: number, asks: number, root: string, version: string): Step[] {
  return new Author(seed, root, version).write(asks)
}

class Author {
  readonly #random: SeededRandom
  readonly #root: string
  readonly #mood: Mood
  readonly #values: Values
  /** The reference is older than 3.9. Each use says what differs. */
  readonly #old: boolean
  /** Whether a check outside a multi may be sent. It is refused, but before 3.9.3 it crashes the server. */
  readonly #checksAlone: boolean
  /** No watch reports what its owner may not read. Before 3.9.6 some watches do. */
  readonly #discreet: boolean
  /** Makes the assignment of watches to paths different in each sequence. */
  readonly #salt: number

  constructor(seed: number, root: string, version: string) {
    this.#random = new SeededRandom(seed, 'differential')
    this.#root = root
    this.#old = !hasChange(version, ['3.9.0'])
    this.#checksAlone = hasChange(version, ['3.9.3'])
    this.#discreet = hasChange(version, ['3.9.6'])
    this.#salt = this.#random.below(1009)
    this.#mood = this.#random.pick(['watches', 'watches', 'permissions', 'both', 'quotas'] as const)
    this.#values = new Values(this.#random, root)
  }

  write(asks: number): Step[] {
    const steps: Step[] = [this.#alone(0, this.#persistent('/a')), this.#alone(1, this.#persistent('/b'))]
    if (this.#mood === 'quotas') steps.push(...this.#quotas())
    for (let asked = 0; asked < asks;) {
      const step = this.#step()
      steps.push(step)
      asked += step.kind === 'batch' ? step.asked.length : 1
    }
    return steps
  }

  #step(): Step {
    const random = this.#random
    const session = random.below(SESSIONS)
    const draw = random.below(250)
    if (draw < 4) return { kind: 'reconnect', session, hop: random.withProbability(0.5), first: this.#first() }
    if (draw < 6) return { kind: 'lost', session }
    if (draw < 7) return { kind: 'intruder', session }
    if (draw < 8) return { kind: 'prophet' }
    if (draw < 9) return { kind: 'twice', session }
    if (draw < 10) return this.#otherConnection(session)
    // A request that ends a connection, or is answered out of order, is sent alone. Whether ZooKeeper answers the
    // requests after it depends on timing.
    if (draw < 11) return this.#alone(session, { op: 'closeSession' })
    if (draw < 12)
      return { kind: 'broken', session, hex: random.pick(['ffffffff', '7fffffff', '00100000', '80000000']) }
    if (draw < 13) {
      const unknown = [0, 10, 77, -2, 108, ...(this.#checksAlone ? [13] : [])]
      return this.#alone(session, { op: 'raw', code: random.pick(unknown), hex: random.pick(['', ROOT_UNCHANGED]) })
    }
    if (draw < 17 && this.#mood !== 'watches') return this.#alone(session, this.#auth())
    if (draw < 75 && this.#mood === 'quotas') return this.#alone(session, this.#quota())
    // Quotas are checked against the applied state. With several requests in flight, that state depends on timing.
    const length = this.#mood === 'quotas' || random.withProbability(0.5) ? 1 : 1 + random.below(6)
    const asked = Array.from({ length }, () => this.#asked())
    // A setACL ends its batch. The reference checks the requests after it against the old ACL until the change is
    // applied; vivarium checks them against the new one.
    const last = asked.findIndex(({ op }) => op === 'setAcl')
    return { kind: 'batch', session, asked: last < 0 ? asked : asked.slice(0, last + 1) }
  }

  /** Restores the watches at once, as ZooKeeper's clients do. */
  #first(): Asked[] {
    return this.#mood === 'watches' || this.#mood === 'both'
      ? [{ op: 'setWatches', lists: this.#lists(), since: 0 }]
      : []
  }

  #otherConnection(session: number): Step {
    const random = this.#random
    if (random.withProbability(0.5)) return { kind: 'revenant', session }
    return { kind: 'extraSession', timeOut: random.pick([-1, 0, 1, 1999, 2000, 59_999, 60_001, 2 ** 31 - 1]) }
  }

  #alone(session: number, asked: Asked): Step {
    return { kind: 'batch', session, asked: [asked] }
  }

  #asked(): Asked {
    const random = this.#random
    if (this.#mood === 'watches' && random.withProbability(0.2)) return this.#watching()
    const draw = random.below(100)
    if (draw < 24) return this.#create()
    if (draw < 31) return this.#delete()
    if (draw < 42) return this.#setData()
    if (draw < 48) return { op: 'exists', ...this.#watched() }
    if (draw < 54) return this.#read()
    if (draw < 57) return { op: 'getChildren2', ...this.#watched() }
    if (draw < 62)
      return { op: 'setAcl', path: this.#values.pathOfOurs(), acl: this.#acl(), version: this.#values.version() }
    if (draw < 65) return { op: 'getAcl', path: this.#values.path() }
    // Only plain paths, because ZooKeeper echoes characters beyond the BMP in a non-standard encoding.
    if (draw < 67) return { op: 'sync', path: random.pick([this.#values.plainPath(), 'anything', '', null]) }
    if (draw < 69) return { op: 'getAllChildrenNumber', path: random.pick([this.#values.path(), this.#root]) }
    if (draw < 71)
      return { op: 'getEphemerals', path: random.pick([this.#root, `${this.#root}/a`, '/', '', ' ', null]) }
    if (draw < 81) return { op: 'multi', steps: this.#steps() }
    if (draw < 82) return { op: random.pick(['multi', 'multiRead'] as const), steps: [this.#delete(), this.#read()] }
    if (draw < 84) {
      const steps = Array.from({ length: random.below(4) }, () => this.#read())
      return { op: 'multiRead', steps: steps.map(step => ({ ...step, watch: false })) }
    }
    if (draw < 85) return { op: 'whoAmI' }
    if (draw < 86) return { op: 'ping', xid: random.pick([Xid.ping, Xid.ping, 0, 7, -1, Xid.auth]) }
    if (draw < 87) return { op: 'reconfig' }
    if (draw < 89) return this.#cut()
    if (this.#mood === 'permissions' || this.#mood === 'quotas') return { op: 'getAcl', path: this.#values.path() }
    return this.#watching()
  }

  #create(): CreateAsked {
    const random = this.#random
    const data = this.#values.data()
    const acl = this.#acl()
    const path = this.#values.pathOfOurs()
    const kind = random.below(20)
    if (kind === 0) return { op: 'create', code: 1, path, data, acl, flags: random.pick([7, -1, 4, 5, 6, 100]) }
    if (kind === 1) return { op: 'create', code: 19, path, data, acl, flags: random.pick([4, 4, 0, 9]) }
    if (kind <= 3) {
      // A negative TTL with an ordinary flag would crash the reference.
      const flags = random.pick([5, 5, 6, 6, 0])
      const ttl = flags < 5 ? random.pick([0, 1000]) : random.pick([100_000, 100_000, 1, 0, -1, 2 ** 40 - 1, 2 ** 40])
      return { op: 'create', code: 21, path, data, acl, flags, ttl: ttl === 1 ? 100_000_000 : ttl }
    }
    const flags = random.pick([0, 0, 0, 0, 1, 1, 2, 3])
    return { op: 'create', code: random.pick([1, 15]), path, data, acl, flags }
  }

  /**
   * In a multi, ZooKeeper 3.8 turns a create into an ordinary one if its flag allows that (ZOOKEEPER-4026).
   * There, a TTL flag without a TTL leaves pending changes behind that are never applied.
   */
  #createStep(): CreateAsked {
    const create = this.#create()
    if (!this.#old || create.code === 21) return create
    return { ...create, code: 1, flags: [0, 1, 2, 3, 4].includes(create.flags) ? create.flags : 0 }
  }

  #delete(): StepAsked & { op: 'delete' } {
    return { op: 'delete', path: this.#values.path(), version: this.#values.version() }
  }

  #setData(): StepAsked & { op: 'setData' } {
    return {
      op: 'setData',
      path: this.#values.pathOfOurs(),
      data: this.#values.data(),
      version: this.#values.version(),
    }
  }

  #steps(): StepAsked[] {
    return Array.from({ length: this.#random.below(5) }, () => {
      const draw = this.#random.below(10)
      if (draw < 4) return this.#createStep()
      if (draw < 6) return this.#delete()
      if (draw < 8) return this.#setData()
      return { op: 'check', path: this.#values.path(), version: this.#values.version() }
    })
  }

  #read(): ReadStepAsked {
    return { op: this.#random.pick(['getData', 'getChildren']), ...this.#watched() }
  }

  #persistent(name: string): CreateAsked {
    return { op: 'create', code: 15, path: this.#root + name, data: '', acl: OPEN, flags: 0 }
  }

  /** A quota on the root of the sequence, and sometimes another one further below. */
  #quotas(): Step[] {
    const create = (path: string, data: string | null = null): Step =>
      this.#alone(0, { op: 'create', code: 1, path, data, acl: OPEN, flags: 0 })
    const steps: Step[] = []
    for (const name of this.#random.withProbability(0.5) ? ['', '/a'] : ['']) {
      const path = `/zookeeper/quota${this.#root}${name}`
      const hard = `=;byteHardLimit=${this.#random.pick([-1, 1500])};countHardLimit=${this.#random.pick([5, 8])}`
      steps.push(
        create(path),
        create(`${path}/zookeeper_limits`, `count=3,bytes=100${hard}`),
        create(`${path}/zookeeper_stats`, 'count=0,bytes=0'),
      )
    }
    return steps
  }

  #quota(): Asked {
    const random = this.#random
    const path = `/zookeeper/quota${this.#root}${random.pick(['', '/a', '/b', '/a/b'])}`
    const node = `${path}/${random.pick(['zookeeper_limits', 'zookeeper_limits', 'zookeeper_stats'])}`
    const [count, bytes] = [random.pick([-1, 1, 3, 5]), random.pick([-1, 5, 700, 2000])]
    const hard = `=;byteHardLimit=${random.pick([-1, 700])};countHardLimit=${random.pick([-1, 2, 4])}`
    const data = `count=${count},bytes=${bytes}${random.withProbability(0.5) ? hard : ''}`
    switch (random.below(6)) {
      case 0:
        return { op: 'create', code: 1, path, data: null, acl: OPEN, flags: 0 }
      case 1:
      case 2:
        return { op: 'create', code: 1, path: node, data, acl: OPEN, flags: 0 }
      case 3:
        return { op: 'setData', path: node, data, version: -1 }
      case 4:
        return random.withProbability(0.3) ? { op: 'delete', path: node, version: -1 } : this.#stats(path)
      default:
        return this.#stats(path)
    }
  }

  #stats(path: string): Asked {
    return { op: 'getData', path: `${path}/zookeeper_stats`, watch: false }
  }

  #auth(): Asked {
    const random = this.#random
    return {
      op: 'auth',
      scheme: random.pick(['digest', 'digest', 'digest', 'digest', 'ip', 'nobody', 'world', 'sasl', 'auth', '', null]),
      auth: random.pick(['alice:secret', 'alice:secret', 'bob:secret', 'bob', 'with:more:colons', '', SUPER, null]),
    }
  }

  /** A truncated body of a read or a write. Before 3.9 such a write consumes a zxid, so it is left out. */
  #cut(): Asked {
    if (this.#random.withProbability(0.2)) return this.#lacking()
    const writes = this.#old ? [] : [1, 2, 5, 7, 15, 19, 21]
    const code = this.#random.pick([4, 12, 14, 16, 18, 22, 103, 104, 106, ...writes])
    return { op: 'raw', code, hex: this.#random.pick(['', '0000', '00000005', '7fffffff2f61']) }
  }

  /** A body without a path or without lists. No create or delete: those would consume a zxid in ZooKeeper only. */
  #lacking(): Asked {
    const random = this.#random
    if (random.withProbability(0.3)) return { op: 'raw', code: random.pick([101, 105]), hex: NO_LISTS }
    return { op: 'raw', code: random.pick([3, 4, 5, 6, 7, 8, 9, 12, 103, 104]), hex: NO_PATH }
  }

  // --- watches

  #watching(): Asked {
    const random = this.#random
    const path = random.withProbability(0.15) ? this.#root : this.#values.plainPath()
    const sort = random.pick(this.#sortsOf(path))
    if (!this.#old && random.withProbability(0.05)) return this.#watchingNothing()
    const draw = random.below(10)
    if (draw < 4 && sort !== 'standard') return { op: 'addWatch', path, mode: sort === 'persistent' ? 0 : 1 }
    if (draw < 5) return { op: 'addWatch', path: `${this.#root}/never`, mode: random.pick([2, -1, 7]) }
    if (draw < 7) {
      const type = random.withProbability(0.1) ? random.pick([0, 6, -1]) : random.pick(this.#typesOf(sort))
      return { op: random.pick(['removeWatches', 'checkWatches'] as const), path, type }
    }
    if (draw < 8)
      return { op: 'setWatches', lists: this.#lists(), since: random.pick(['start', 0, 0, 1, 2, 5, 10] as const) }
    return { op: random.pick(['exists', 'getData', 'getChildren'] as const), path, watch: sort === 'standard' }
  }

  /** ZooKeeper also keeps a watch without a path. */
  #watchingNothing(): Asked {
    const op = this.#random.pick(['addWatch', 'addWatch', 'removeWatches', 'checkWatches'] as const)
    if (op === 'addWatch') return { op, path: null, mode: this.#random.below(2) }
    return { op, path: null, type: this.#random.pick([3, 4, 5]) }
  }

  /** Type 3 means any watch. Before 3.9 persistent watches have no type, and types 1 and 2 match them. */
  #typesOf(sort: Sort): readonly number[] {
    if (!this.#old) return [1, 2, 3, 4, 5]
    return sort === 'standard' ? [1, 2, 3] : [3]
  }

  #lists(): WatchLists {
    const random = this.#random
    const paths = Array.from({ length: random.below(5) }, () => this.#values.plainPath())
    const of = (sort: Sort) =>
      [...new Set(paths)].filter(path => this.#sortsOf(path).includes(sort) && random.withProbability(0.6))
    return {
      data: of('standard'),
      exist: of('standard'),
      child: of('standard'),
      persistent: of('persistent'),
      recursive: of('recursive'),
    }
  }

  #watched(): { path: string; watch: boolean } {
    const path = this.#values.path()
    return { path, watch: this.#sortsOf(path).includes('standard') && this.#watch() }
  }

  #watch(): boolean {
    return ['watches', 'both'].includes(this.#mood) && this.#random.withProbability(0.6)
  }

  /** Before 3.9 a later watch replaces one of another kind on the same path. There, each path gets one kind only. */
  #sortsOf(path: string): readonly Sort[] {
    if (!this.#old) return SORTS
    let sum = this.#salt
    for (const unit of path.slice(this.#root.length)) sum = (sum * 31 + unit.charCodeAt(0)) % 1009
    return [SORTS[Math.max(0, (sum % 7) - 4)]!]
  }

  #acl(): Acl {
    const random = this.#random
    const always: AclEntry[] = this.#mood === 'both' && !this.#discreet ? [[1, 'world', 'anyone']] : []
    if (this.#mood === 'watches' || this.#mood === 'quotas' || random.withProbability(0.6))
      return random.withProbability(0.96) ? OPEN : this.#values.wrongAcl(always)
    return this.#values.acl(always)
  }
}
