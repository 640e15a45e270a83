/**
 * Which paths a znode history has, and from when. `historyKept.paths` may differ between starts and between members,
 * and a path that was added has no earlier changes.
 */
import { isAfter, ZERO, type Zxid } from '../zxid.ts'
import { isWithin } from './path.ts'

/** A subtree whose changes after `since` were recorded. So were those of its ancestors, which a restore may need. */
export interface KeptSubtree {
  readonly path: string
  readonly since: Zxid
}

export const WHOLE_TREE: readonly KeptSubtree[] = [{ path: '/', since: ZERO }]

/** Whether a history of the subtree `root` records the changes of this znode. */
export function records(root: string, path: string): boolean {
  return isWithin(path, root) || isWithin(root, path)
}

/** The coverage of a history that had `former`, and records `paths` after `at`. */
export function coverageAfter(former: readonly KeptSubtree[], paths: readonly string[], at: Zxid): KeptSubtree[] {
  const inner = former.map(({ path }) => path).filter(path => paths.some(root => isWithin(path, root)))
  return [...new Set([...paths, ...inner])].map(path => ({ path, since: coveredSince(former, path, true) ?? at }))
}

/** Undefined if the znode is not recorded, or with `recursive`, one of its descendants. */
export function coveredSince(coverage: readonly KeptSubtree[], path: string, recursive: boolean): Zxid | undefined {
  let earliest: Zxid | undefined
  for (const { path: root, since } of coverage) {
    const covers = recursive ? isWithin(path, root) : records(root, path)
    if (covers && (earliest === undefined || isAfter(earliest, since))) earliest = since
  }
  return earliest
}
