/**
 * The steps of a multiRead as values, and the types of their results. All steps read the same state of the replica.
 * Always holds: a failed step has an error as its result. The other steps are not affected.
 */
import type { ZooKeeperError } from '../../model/errors.js'
import type { Stat } from '../values/stat.js'

export interface GetStep {
  readonly kind: 'get'
  readonly path: string
}
export interface GetChildrenStep {
  readonly kind: 'getChildren'
  readonly path: string
}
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

/** The results of a multiRead: one per step, of the step's type or an error, in order. */
export type MultiReadResults<T, Ops extends readonly ReadOp[]> = {
  -readonly [K in keyof Ops]: (Ops[K] extends GetStep ? ReadValue<T> : ReadChildren) | ZooKeeperError
}
