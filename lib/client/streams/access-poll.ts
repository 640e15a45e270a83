/**
 * Notices that the ACL of one znode may have changed. No watch reports a new ACL, or any change of a znode that the
 * client may not read (W7), so this polls the Stat.
 */
import type { Response } from '../../model/messages/response.js'
import { formatZxid } from '../../model/zxid.js'
import type { Session } from '../session/session.js'

const READABLE_POLL_MS = 10_000
const HIDDEN_POLL_MS = 2000

/**
 * Calls back once, when the client has lost or gained the right to read `path`. Returns a function that cancels it.
 * A missing znode counts as readable.
 */
export function onAccessChange(session: Session, path: string, isHidden: boolean, changed: () => void): () => void {
  let isCancelled = false
  let cancelTimer: () => void
  /** The ACL with which the data were last read. */
  let checkedAcl: string | undefined
  const pollLater = (): void => {
    if (isCancelled) return
    cancelTimer = session.channel.clock.schedule(isHidden ? HIDDEN_POLL_MS : READABLE_POLL_MS, poll)
  }
  const read = (kind: 'exists' | 'getData', answered: (response: Response) => void): void => {
    if (isCancelled || !session.attached) return pollLater()
    session.sendInternal({ kind, path, watch: false }, ({ response }) => answered(response), pollLater)
  }
  const judge = (response: Response): void => {
    const code = response.kind === 'error' ? response.code : undefined
    const hasChanged = isHidden ? code === undefined || code === 'NO_NODE' : code === 'NO_AUTH'
    if (response.kind === 'data') checkedAcl = aclOf(response)
    if (hasChanged && !isCancelled) changed()
    else pollLater()
  }
  const poll = (): void => {
    if (isHidden) return read('getData', judge)
    // Older versions of Apache ZooKeeper answer `exists` without the right to read.
    read('exists', response =>
      response.kind === 'stat' && aclOf(response) !== checkedAcl ? read('getData', judge) : judge(response),
    )
  }
  pollLater()
  return () => {
    isCancelled = true
    cancelTimer()
  }
}

function aclOf({ stat }: Extract<Response, { kind: 'stat' | 'data' }>): string {
  return `${formatZxid(stat.czxid)}/${stat.aversion}`
}
