/**
 * The three observable projections of a znode: its data, its existence and its children.
 *
 * - Each defines the request that reads it, the watch events that affect it, and the order of two states.
 * - A missing znode is a state like any other.
 * - Two states are ordered by the zxid of the observed part.
 */
import type { Response } from '../../model/messages/response.js'
import type { Stat } from '../../model/tree/stat.js'
import { compareZxid, type Zxid } from '../../model/zxid.js'
import type { Projection } from './observe.js'

export interface Missing {
  readonly exists: false
}
const MISSING: Missing = Object.freeze({ exists: false })

export interface DataPresent {
  readonly exists: true
  readonly data: Uint8Array | null
  readonly stat: Stat
}
export interface StatPresent {
  readonly exists: true
  readonly stat: Stat
}
export interface ChildrenPresent {
  readonly exists: true
  readonly children: readonly string[]
  readonly stat: Stat
}

export const dataProjection: Projection<DataPresent | Missing> = {
  name: 'data$',
  request: path => ({ kind: 'getData', path, watch: false }),
  read(response) {
    if (response.kind === 'data') return { exists: true, data: response.data, stat: response.stat }
    return missing(response)
  },
  compare: byZxid(stat => stat.mzxid),
  concerns: event => event !== 'childrenChanged',
}

export const existsProjection: Projection<StatPresent | Missing> = {
  name: 'exists$',
  request: path => ({ kind: 'exists', path, watch: false }),
  read(response) {
    if (response.kind === 'stat') return { exists: true, stat: response.stat }
    return missing(response)
  },
  compare: byZxid(stat => stat.mzxid),
  concerns: event => event !== 'childrenChanged',
}

export const childrenProjection: Projection<ChildrenPresent | Missing> = {
  name: 'children$',
  request: path => ({ kind: 'getChildren', path, watch: false }),
  read(response) {
    if (response.kind === 'children')
      return { exists: true, children: [...response.children].sort(), stat: response.stat }
    return missing(response)
  },
  compare: byZxid(stat => stat.pzxid),
  concerns: event => event !== 'dataChanged',
}

function missing(response: Response): Missing | undefined {
  return response.kind === 'error' && response.code === 'NO_NODE' ? MISSING : undefined
}

function byZxid(of: (stat: Stat) => Zxid) {
  return (last: Missing | StatPresent, next: Missing | StatPresent): 'older' | 'same' | 'newer' => {
    if (!last.exists || !next.exists) return last.exists === next.exists ? 'same' : 'newer'
    const order = compareZxid(of(next.stat), of(last.stat))
    return order < 0 ? 'older' : order === 0 ? 'same' : 'newer'
  }
}
