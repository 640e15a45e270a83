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

/** The results of a multiRead, in the order of its steps. The result of a failed step is its error. */
export type MultiReadResults<T, Ops extends readonly ReadOp[]> = {
  -readonly [K in keyof Ops]: (Ops[K] extends GetStep ? ReadValue<T> : ReadChildren) | ZooKeeperError
}
