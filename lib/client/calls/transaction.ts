/**
 * The steps of `multi` and `multiRead`, and the types of their results.
 *
 * - A step holds its value unencoded, so the same steps work with every codec.
 * - The client validates steps when it is given them. `op` validates nothing.
 */
import type { ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import type { Stat } from '../values/stat.ts'

/** The result of `op.create`. */
export interface Created {
  /** The final path, with the number of a sequential znode. */
  readonly path: string
  readonly stat: Stat
}

declare const result: unique symbol
/** What all steps of a `multi` have. `R` is the type of the step's result. */
export interface MultiOpStep<R> {
  readonly path: string
  /** The type of the step's result; there is no such property at run time. */
  readonly [result]?: R
}
/** The step of a `multi` that `op.create` makes. */
export interface CreateStep<T> extends MultiOpStep<Created> {
  readonly kind: 'create'
  readonly value: T | undefined
  readonly options: CreateStepOptions
}
/** The step of a `multi` that `op.set` makes. */
export interface SetStep<T> extends MultiOpStep<Stat> {
  readonly kind: 'set'
  readonly value: T | undefined
  readonly options: VersionOption
}
/** The step of a `multi` that `op.delete` makes. */
export interface DeleteStep extends MultiOpStep<undefined> {
  readonly kind: 'delete'
  readonly options: VersionOption
}
/** The step of a `multi` that `op.check` makes. */
export interface CheckStep extends MultiOpStep<undefined> {
  readonly kind: 'check'
  readonly options: VersionOption
}
/** A step of a `multi`. `op` makes them. */
export type MultiOp<T> = CreateStep<T> | SetStep<T> | DeleteStep | CheckStep

/** The kind and the ACL of a new znode. */
export interface CreateStepOptions {
  /** The znode is deleted when this session ends. @default false */
  readonly ephemeral?: boolean | undefined
  /** Appends the parent's next sequence number, ten digits, to the path. @default false */
  readonly sequential?: boolean | undefined
  /** The znode is deleted some time after its last child. Excludes every other kind. @default false */
  readonly container?: boolean | undefined
  /** In ms. The znode is deleted once it is childless and unmodified this long. Excludes `ephemeral`. @default never */
  readonly ttl?: number | undefined
  /** @default the client's `acl`; without one, every client has all rights */
  readonly acl?: Acl | undefined
}
/** Makes a write depend on the version of its znode. */
export interface VersionOption {
  /** The version that the znode must have. @default any */
  readonly version?: number | undefined
}

/** The results of a multi: one per step, of the step's type, in order. */
export type MultiResults<Ops extends readonly unknown[]> = {
  -readonly [K in keyof Ops]: Ops[K] extends MultiOpStep<infer R> ? R : never
}

/** The step of a `multiRead` that `op.get` makes. */
export interface GetStep {
  readonly kind: 'get'
  readonly path: string
}
/** The step of a `multiRead` that `op.getChildren` makes. */
export interface GetChildrenStep {
  readonly kind: 'getChildren'
  readonly path: string
}
/** A step of a `multiRead`. `op` makes them. */
export type ReadOp = GetStep | GetChildrenStep

/** The result of `op.get`. */
export interface ReadValue<T> {
  /** Undefined for a znode without data. */
  readonly value: T | undefined
  readonly stat: Stat
}
/** The result of `op.getChildren`. */
export interface ReadChildren {
  /** Sorted. */
  readonly children: readonly string[]
  readonly stat: Stat
}

/** The results of a multiRead, in the order of its steps. The result of a failed step is its error. */
export type MultiReadResults<T, Ops extends readonly ReadOp[]> = {
  -readonly [K in keyof Ops]: (Ops[K] extends GetStep ? ReadValue<T> : ReadChildren) | ZooKeeperError
}

/**
 * The steps of `client.multi`, and `get` and `getChildren` for `client.multiRead`.
 *
 * @example
 * const [created, stat] = await zk.multi([
 *   op.create('/a', 1),
 *   op.set('/b', 2, { version: 3 }),
 *   op.check('/c', { version: 0 }),
 * ])
 */
export const op = Object.freeze({
  /** Creates a znode; results in its path and Stat. */
  create<T>(path: string, value?: T, options: CreateStepOptions = {}): CreateStep<T> {
    return { kind: 'create', path, value, options }
  },
  /** Sets a znode's data; results in its Stat. */
  set<T>(path: string, value?: T, options: VersionOption = {}): SetStep<T> {
    return { kind: 'set', path, value, options }
  },
  /** Deletes a znode. */
  delete(path: string, options: VersionOption = {}): DeleteStep {
    return { kind: 'delete', path, options }
  },
  /** Requires that the znode exists, with this version if one is given. */
  check(path: string, options: VersionOption = {}): CheckStep {
    return { kind: 'check', path, options }
  },
  /** Reads a znode's value and Stat. */
  get: readStep('get') as (path: string) => GetStep,
  /** Reads the names of a znode's children, and its Stat. */
  getChildren: readStep('getChildren') as (path: string) => GetChildrenStep,
})

/** A read step has no options. It keeps those that it is given, so that `multiRead` can refuse them. */
function readStep(kind: ReadOp['kind']): (path: string, ignored?: unknown) => ReadOp {
  return (path, ignored) => (typeof ignored === 'object' ? { kind, path, ignored } : { kind, path })
}
