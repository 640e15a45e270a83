/**
 * The tree written from the documentation, executed request by request. It is slow and simple on purpose.
 * It says what a write should have answered, and what a read at any zxid should see.
 * It has no txns, overlays or replicas, so it is independent of the core.
 */

import type { ReplyCode } from '../../../../lib/model/errors.ts'
import type { CreateRequest, MultiStep, SetAclRequest, WriteRequest } from '../../../../lib/model/messages/request.ts'
import {
  type Acl,
  type Identities,
  OPEN_ACL_UNSAFE,
  Permission,
  READ_ACL_UNSAFE,
} from '../../../../lib/model/tree/acl.ts'
import { mayDo, stored } from './model-access.ts'
import { ModelQuotas } from './model-quotas.ts'

export interface ModelZnode {
  readonly data: Uint8Array | null
  readonly version: number
  readonly acl: Acl
  readonly aversion: number
  /** The number of children ever created. The next sequential child gets this number. */
  readonly created: number
  readonly owner: string | undefined
  readonly createdAt: number
  readonly modifiedAt: number
  readonly children: readonly string[]
}

/** `OK` with the path of a create, or the error code. */
export type ModelOutcome = { readonly code: 'OK' | ReplyCode; readonly path?: string }

const system = (...children: string[]): ModelZnode => ({
  data: null,
  version: 0,
  acl: OPEN_ACL_UNSAFE,
  aversion: 0,
  created: 0,
  owner: undefined,
  createdAt: 0,
  modifiedAt: 0,
  children,
})

const INITIAL: ReadonlyMap<string, ModelZnode> = new Map([
  ['/', { ...system('zookeeper'), data: new Uint8Array(0) }],
  ['/zookeeper', system('config', 'quota')],
  ['/zookeeper/config', { ...system(), acl: READ_ACL_UNSAFE }],
  ['/zookeeper/quota', system()],
])

interface Who {
  readonly session: string
  readonly identities: Identities
}
/** The leader's replica is behind by fewer states of a znode than this. */
const LATE = 60

export class ModelTree {
  readonly sessions = new Set<string>()
  /** Sessions that only their own peers know. They write but own no znodes. An upgraded session moves to `sessions`. */
  readonly local = new Set<string>()
  readonly #znodes = new Map(INITIAL)
  readonly #quotas = new ModelQuotas(
    () => this.#znodes,
    (path, data, at) => this.#put(path, { ...this.#znodes.get(path)!, data }, at),
  )
  /** The znodes that the current multi has changed, as they were before it. */
  #former: Map<string, ModelZnode | undefined> | undefined
  /** Every state that a path ever had, with the zxid at which it began. */
  readonly #past = new Map<string, { readonly at: number; readonly znode: ModelZnode | undefined }[]>()
  readonly #firstVersion: number

  /** @param firstVersion the versions and the sequence number of a new znode, except a container */
  constructor(firstVersion = 0) {
    this.#firstVersion = firstVersion
  }

  get size(): number {
    return this.#znodes.size
  }
  paths(): Iterable<string> {
    return this.#znodes.keys()
  }
  entries(): Iterable<readonly [path: string, znode: ModelZnode]> {
    return this.#znodes.entries()
  }
  get(path: string): ModelZnode | undefined {
    return this.#znodes.get(path)
  }

  /** The state of `path` at zxid `at`. */
  before(path: string, at: number): ModelZnode | undefined {
    const past = this.#past.get(path)
    if (past === undefined) return this.#znodes.get(path)
    for (let index = past.length - 1; index >= 0; index--) if (past[index]!.at <= at) return past[index]!.znode
    return INITIAL.get(path)
  }

  /**
   * Whether a quota may have forbidden this write. The leader decides by its applied state, so recent limits and
   * statistics count, too.
   */
  overQuota(step: MultiStep): boolean {
    if (step.kind !== 'create' && step.kind !== 'setData') return false
    const states = (path: string) => [
      ...(this.#past.get(path) ?? []).slice(-LATE).map(({ znode }) => znode?.data),
      null,
    ]
    const bytes = size(step.data)
    return this.#quotas.mayForbid(step.path, step.kind === 'create' ? 1 : 0, bytes, states)
  }

  execute(request: WriteRequest, session: string, identities: Identities, at: number): readonly ModelOutcome[] {
    const who = { session, identities }
    if (request.kind === 'createSession') {
      this.sessions.add(request.session)
      return [{ code: 'OK' }]
    }
    if (request.kind === 'closeSession') {
      this.close(session, at)
      return [{ code: 'OK' }]
    }
    if (request.kind === 'invalid') return [{ code: request.code }]
    if (request.kind === 'multi') return this.#multi(request.steps, who, at)
    if (request.kind === 'setAcl') return [this.#setAcl(request, who, at)]
    if (request.kind === 'create' || request.kind === 'delete' || request.kind === 'setData')
      return [this.#step(request, who, at)]
    return [{ code: 'UNIMPLEMENTED' }]
  }

  close(session: string, at: number): void {
    this.sessions.delete(session)
    for (const [path, znode] of [...this.#znodes]) if (znode.owner === session) this.#remove(path, at)
  }

  /** A logged member list has a znode of its own. */
  logList(at: number): void {
    this.#put('/zookeeper', system('config', 'quota', 'vivarium-members'), at)
    this.#put('/zookeeper/vivarium-members', { ...system(), acl: READ_ACL_UNSAFE }, at)
  }

  /** Removes a znode that the leader reaped. */
  reap(path: string, at: number): void {
    this.#remove(path, at)
  }

  #multi(steps: readonly MultiStep[], who: Who, at: number): ModelOutcome[] {
    const former = new Map<string, ModelZnode | undefined>()
    this.#former = former
    const outcomes: ModelOutcome[] = []
    for (const step of steps) {
      const outcome = this.#step(step, who, at)
      outcomes.push(outcome)
      if (outcome.code === 'OK') continue
      // The multi has failed: restore the earlier states.
      this.#former = undefined
      for (const [path, znode] of former) {
        if (znode === this.#znodes.get(path)) continue
        if (znode === undefined) this.#znodes.delete(path)
        else this.#znodes.set(path, znode)
        this.#note(path, znode, at)
      }
      return steps.map((_, index) => {
        if (index < outcomes.length - 1) return { code: 'OK' }
        return index === outcomes.length - 1 ? outcome : { code: 'RUNTIME_INCONSISTENCY' }
      })
    }
    this.#former = undefined
    return outcomes
  }

  #speaks(session: string): boolean {
    return this.sessions.has(session) || this.local.has(session)
  }

  #setAcl({ path, acl, version }: SetAclRequest, { session, identities }: Who, at: number): ModelOutcome {
    if (!this.#speaks(session)) return { code: 'SESSION_EXPIRED' }
    const kept = stored(acl, identities)
    if (kept === undefined) return { code: 'INVALID_ACL' }
    const znode = this.#znodes.get(path)
    if (znode === undefined) return { code: 'NO_NODE' }
    if (!mayDo(znode.acl, identities, Permission.ADMIN)) return { code: 'NO_AUTH' }
    if (version !== -1 && version !== znode.aversion) return { code: 'BAD_VERSION' }
    this.#put(path, { ...znode, acl: kept, aversion: nextVersion(znode.aversion) }, at)
    return { code: 'OK' }
  }

  #step(request: MultiStep, who: Who, at: number): ModelOutcome {
    const { session, identities } = who
    if (!this.#speaks(session)) return { code: 'SESSION_EXPIRED' }
    if (request.kind === 'create') return this.#create(request, who, at)
    if (request.kind === 'delete') {
      const above = this.#znodes.get(parent(request.path))
      if (above === undefined) return { code: 'NO_NODE' }
      if (!mayDo(above.acl, identities, Permission.DELETE)) return { code: 'NO_AUTH' }
    }
    const znode = this.#znodes.get(request.path)
    if (znode === undefined) return { code: 'NO_NODE' }
    const wanted = request.kind === 'setData' ? Permission.WRITE : Permission.READ
    if (request.kind !== 'delete' && !mayDo(znode.acl, identities, wanted)) return { code: 'NO_AUTH' }
    if (request.version !== -1 && request.version !== znode.version) return { code: 'BAD_VERSION' }
    if (request.kind === 'delete') {
      if (znode.children.length > 0) return { code: 'NOT_EMPTY' }
      this.#remove(request.path, at)
    } else if (request.kind === 'setData') {
      this.#put(request.path, { ...znode, data: request.data, version: nextVersion(znode.version), modifiedAt: at }, at)
      this.#quotas.add(request.path, 0, size(request.data) - size(znode.data), at)
    }
    return { code: 'OK' }
  }

  #create(request: CreateRequest, { session, identities }: Who, at: number): ModelOutcome {
    if (request.mode.ephemeral && !this.sessions.has(session)) return { code: 'EPHEMERAL_ON_LOCAL_SESSION' }
    const acl = stored(request.acl, identities)
    if (acl === undefined) return { code: 'INVALID_ACL' }
    const parentPath = parent(request.path)
    const above = this.#znodes.get(parentPath)
    if (above === undefined) return { code: 'NO_NODE' }
    if (!mayDo(above.acl, identities, Permission.CREATE)) return { code: 'NO_AUTH' }
    const path = request.mode.sequential ? request.path + suffix(above.created) : request.path
    if (this.#znodes.has(path)) return { code: 'NODE_EXISTS' }
    if (above.owner !== undefined && !isMortal(above)) return { code: 'NO_CHILDREN_FOR_EPHEMERALS' }
    const owner = ownerOf(request, session)
    this.#put(
      parentPath,
      { ...above, created: next(above.created), children: withName(above.children, name(path)) },
      at,
    )
    const first = owner === CONTAINER ? 0 : this.#firstVersion
    const counters = { version: first, aversion: first, created: first }
    this.#put(path, { ...system(), ...counters, data: request.data, acl, owner, createdAt: at, modifiedAt: at }, at)
    this.#quotas.created(path, at)
    this.#quotas.add(path, 1, size(request.data), at)
    return { code: 'OK', path }
  }

  #remove(path: string, at: number): void {
    const above = this.#znodes.get(parent(path))!
    this.#put(parent(path), { ...above, children: above.children.filter(each => each !== name(path)) }, at)
    const { data } = this.#znodes.get(path)!
    this.#remember(path)
    this.#znodes.delete(path)
    this.#note(path, undefined, at)
    this.#quotas.add(path, -1, -size(data), at)
  }

  #put(path: string, znode: ModelZnode, at: number): void {
    this.#remember(path)
    this.#znodes.set(path, znode)
    this.#note(path, znode, at)
  }

  #remember(path: string): void {
    if (this.#former?.has(path) === false) this.#former.set(path, this.#znodes.get(path))
  }

  #note(path: string, znode: ModelZnode | undefined, at: number): void {
    const past = this.#past.get(path)
    if (past === undefined) this.#past.set(path, [{ at, znode }])
    else if (past.at(-1)!.at === at) past[past.length - 1] = { at, znode }
    else past.push({ at, znode })
  }
}

/** Whether the znode is a container or has a TTL. */
export function isMortal({ owner }: ModelZnode): boolean {
  return owner !== undefined && (owner === CONTAINER || owner.startsWith('ff'))
}

/** The TTL. Undefined for a container. */
export function ttlOf({ owner }: ModelZnode): number | undefined {
  return owner === CONTAINER ? undefined : Number(BigInt(`0x${owner}`) & 0xff_ffff_ffffn)
}

const CONTAINER = '8000000000000000'

function ownerOf({ mode, lifetime }: CreateRequest, session: string): string | undefined {
  if (lifetime?.kind === 'container') return CONTAINER
  if (lifetime?.kind === 'ttl') return ((0xff00n << 48n) | BigInt(lifetime.ttlMs)).toString(16)
  return mode.ephemeral ? session : undefined
}

/** Counts as a Java int does. */
function next(number: number): number {
  return number === 2 ** 31 - 1 ? -(2 ** 31) : number + 1
}

/** −1 means any version, so it is skipped. */
function nextVersion(version: number): number {
  return version === -2 ? 0 : next(version)
}

/** Java's `%010d`. */
function suffix(number: number): string {
  return number < 0 ? `-${String(-number).padStart(9, '0')}` : String(number).padStart(10, '0')
}

function size(data: Uint8Array | null): number {
  return data?.length ?? 0
}

/** Keeps the names in the plain order of strings. */
function withName(names: readonly string[], name: string): readonly string[] {
  return names.toSpliced(names.findLastIndex(each => each < name) + 1, 0, name)
}

function parent(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/'
}
function name(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1)
}
