/** Opens a mirror: validates its options, starts its feed, and waits until it is loaded. It ends with its client. */
import { ZooKeeperError } from '../../model/errors.js'
import type { SharedMirrors } from '../channel/shared-mirrors.js'
import type { SubtreeFeedReceiver } from '../channel/subtree-feed.js'
import type { ClientInternals } from '../session/client-internals.js'
import type { Session } from '../session/session.js'
import type { CallScope } from '../session/session-types.js'
import type { Streams } from '../streams/streams.js'
import type { Chroot } from '../values/chroot.js'
import { badArguments, type CallOptions, checkCodec } from '../values/client-options.js'
import type { Codec } from '../values/codec.js'
import { Mirror } from './mirror.js'
import { MirrorCopy } from './mirror-copy.js'

/** `signal` and `timeout` apply until the mirror is loaded. */
export interface MirrorOptions<T> extends CallOptions {
  /** @default the client's */
  readonly codec?: Codec<T> | undefined
  /**
   * With false, the call resolves at once, in the state `loading`. So a service can start while the ensemble is down.
   * @default true: resolves when the subtree is loaded
   */
  readonly wait?: boolean | undefined
}

interface MirrorDependencies {
  readonly session: Session
  readonly streams: Streams
  readonly internals: ClientInternals
  readonly mirrors: SharedMirrors
}

/** `at.server` is the server path of the root znode. */
export async function openMirror<T>(
  { session, streams, internals, mirrors }: MirrorDependencies,
  at: { readonly path: string; readonly server: string; readonly chroot: Chroot },
  codec: Codec<T>,
  wait: boolean | undefined,
  scope: CallScope,
): Promise<Mirror<T>> {
  checkCodec('mirror', codec, at.path)
  if (wait !== undefined && typeof wait !== 'boolean') throw badArguments('mirror: wait must be true or false', at.path)
  if (session.end !== undefined) throw session.end
  const follow = (receiver: SubtreeFeedReceiver): (() => void) => {
    const stop = streams.follow(at.server, { presentOnly: true }, receiver)
    const ended = (): void => receiver.ended(session.end?.code === 'CLOSED' ? undefined : session.end)
    const client = session.held.session$.subscribe({ complete: ended })
    return () => {
      client.unsubscribe()
      stop()
    }
  }
  const mirror = new Mirror(at.path, new MirrorCopy(at.server, codec, at.chroot, mirrors), internals, follow)
  if (wait === false) return mirror
  try {
    await session.within(mirror.ready, at.path, scope)
    return mirror
  } catch (error) {
    await mirror.close()
    if (!(error instanceof ZooKeeperError) || error.code !== 'CONNECTION_LOSS') throw error
    throw new ZooKeeperError(error.code, `the mirror of ${at.path} was not complete within its timeout`, at)
  }
}
