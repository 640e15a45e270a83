/**
 * Finds what a client missed between two connections. The client sends its watches and the last zxid it saw
 * (setWatches). A standard watch fires now if a change of its kind happened since; otherwise it is registered again.
 * Persistent watches are only registered again. Known and intended, as in ZooKeeper:
 * - An existence watch misses a znode that was created and deleted in the gap.
 * - A znode that was deleted and created again is one dataChanged.
 * - These events have no zxid, since no single txn caused them.
 * ZooKeeper: DataTree.setWatches.
 */
import type { SetWatchesRequest } from '../../model/messages/request.js'
import type { WatchEventType } from '../../model/messages/watch-event.js'
import { isAfter, type Zxid } from '../../model/zxid.js'

/** The part of a znode's Stat that shows whether it changed. */
export interface Seen {
  readonly czxid: Zxid
  readonly mzxid: Zxid
  readonly pzxid: Zxid
}
/** The replica at this moment; undefined for a missing znode. */
export type Look = (path: string) => Seen | undefined

/** Sends `event` for one watch or, if it is undefined, registers the watch again. */
export type Verdict = (path: string, event: WatchEventType | undefined) => void

export interface Verdicts {
  readonly data: Verdict
  readonly exist: Verdict
  readonly child: Verdict
}

/**
 * Checks the standard watches of `request`, list by list in order. Each verdict is given before the next znode is read.
 */
export function judgeMissed(request: SetWatchesRequest, look: Look, verdicts: Verdicts): void {
  for (const path of request.data) {
    const seen = look(path)
    if (seen === undefined) verdicts.data(path, 'deleted')
    else verdicts.data(path, isAfter(seen.mzxid, request.since) ? 'dataChanged' : undefined)
  }
  for (const path of request.exist) {
    verdicts.exist(path, look(path) === undefined ? undefined : 'created')
  }
  for (const path of request.child) {
    const seen = look(path)
    if (seen === undefined) verdicts.child(path, 'deleted')
    else verdicts.child(path, isAfter(seen.pzxid, request.since) ? 'childrenChanged' : undefined)
  }
}
