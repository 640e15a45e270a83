/** The feed behind a mirror. It reads with all logins of its client, also with those that are added later. */
import { afterStale, type SubtreeFeedReceiver } from '../channel/subtree-feed.ts'
import type { Session } from '../session/session.ts'
import type { Streams } from '../streams/streams.ts'

/** Returns a function that stops the feed. */
export function followWithLogins(
  session: Session,
  streams: Streams,
  path: string,
  receiver: SubtreeFeedReceiver,
  precedesGrants = false,
): () => void {
  const follow = (to: SubtreeFeedReceiver) => streams.follow(path, { presentOnly: true, precedesGrants }, to)
  let stopFeed = follow(receiver)
  // A feed of watches reads through the session, and reads again by itself.
  if (session.channel.followSubtree === undefined) return stopFeed
  let { credentials } = session
  const stopListening = session.onLogin(() => {
    if (credentials === session.credentials) return
    credentials = session.credentials
    // The former feed goes on until the next has a state, so the mirror misses no acknowledged write (W14).
    const stopFormer = stopFeed
    const snapshot: SubtreeFeedReceiver['snapshot'] = (...given) => {
      stopFormer()
      receiver.snapshot(...given)
    }
    const stopNext = follow(afterStale({ ...receiver, snapshot }))
    stopFeed = () => {
      stopFormer()
      stopNext()
    }
  })
  return () => {
    stopListening()
    stopFeed()
  }
}
