/** The state, the identities and the end of the session of a `Client`. */
import type { Observable } from 'rxjs'
import type { ClientIdentity } from '../../model/messages/response.ts'
import type { ClientState, SessionInfo } from '../session/session-types.ts'
import type { CallOptions } from '../values/client-options.ts'

/** The state, the identities and the end of the session of a `Client`. */
export interface ClientSession {
  /**
   * The state of the session now and whenever it changes; completes after `closed`.
   *
   * @example zk.state$.subscribe(console.log)
   */
  readonly state$: Observable<ClientState>

  /**
   * The current session, and each new one. With `onExpiry: 'renew'`, recreate ephemeral znodes here. Completes when
   * the client has ended.
   *
   * The ephemeral znodes of a session are deleted before the next one is emitted. Identities from `addAuth` carry over,
   * and the client ends if the ensemble refuses one of them.
   *
   * @example zk.session$.subscribe(() => zk.create('/members/me', address, { ephemeral: true }).catch(log))
   */
  readonly session$: Observable<SessionInfo>

  /**
   * The session's id (as in `stat.ephemeralOwner`) and negotiated timeout in ms. Between two sessions, the values of
   * the previous one. Before the first session of a client with `wait: false`, the id is 0n.
   *
   * @example zk.session.id
   */
  readonly session: SessionInfo

  /**
   * Aborts when `close()` of this client or of its peer begins, with an error of the code ABORTED. That call first
   * waits up to 5 s for the running function of each recipe that has this signal. All views of a client share it.
   *
   * @example await queue.work(sendMail, { signal: zk.signal })
   */
  readonly signal: AbortSignal

  /**
   * Authenticates with the credentials `auth` and adds that identity. It applies to all later calls, also after a
   * reconnect, and ACL entries of the scheme `auth` expand to it.
   * Rejects with AUTH_FAILED, which ends the client, and with IDENTITY_LIMIT past 64 identities, which does not.
   *
   * @example
   * await zk.addAuth('digest', 'alice:secret')
   * await zk.create('/alice', undefined, { acl: CREATOR_ALL_ACL })
   */
  addAuth(scheme: string, auth: string | Uint8Array, options?: CallOptions): Promise<void>

  /**
   * The identities of this client, by scheme and name. A client in the peer's process is `super`.
   *
   * @example const [{ scheme, user }] = await zk.whoAmI()
   */
  whoAmI(options?: CallOptions): Promise<ClientIdentity[]>

  /**
   * Like `close()`, with limits for the wait. At a limit it rejects with ABORTED or CONNECTION_LOSS, and the client
   * still closes.
   *
   * @example await zk.close({ timeout: 1_000 })
   */
  close(options: CallOptions | undefined): Promise<void>

  /**
   * Closes the session after the earlier calls, which deletes its ephemeral znodes. Observables complete. Idempotent,
   * and never rejects. If the ensemble is unreachable, the session expires there. Before the first session of a client
   * with `wait: false` it ends at once, and the waiting calls reject with CLOSED.
   *
   * It first aborts `signal`, and waits up to 5 s for the recipes that have that signal. The client works meanwhile.
   * It does not wait for a recipe whose function calls it, except `lead$` and `run$`.
   *
   * @example await zk.close()
   */
  close(): Promise<void>
}
