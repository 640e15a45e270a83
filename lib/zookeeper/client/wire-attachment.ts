/**
 * The attachment of a remote client: it searches for a server, and lasts as long as that connection.
 *
 * - It ends with SESSION_EXPIRED when the lease expires, even while no server is reachable.
 * - On a read-only server it is not `serving`, and it ends as soon as a server with a leader is reachable.
 */
import type { AttachOptions, ChannelAttachment, ChannelReceiver } from '../../client/channel/channel.ts'
import type { ErrorCode } from '../../model/errors.ts'
import { sessionIdFromWords } from '../../model/ids.ts'
import type { ClientRequest } from '../../model/messages/request.ts'
import { DONE } from '../../model/messages/response.ts'
import type { WatchEvent } from '../../model/messages/watch-event.ts'
import { ZERO } from '../../model/zxid.ts'
import { Deliveries } from '../../platform/deliveries.ts'
import { PASSWORD_BYTES } from '../jute/records.ts'
import { formatServer } from './connect-string.ts'
import { type Send, sendDirect, withOrderedAuth, withQuorumSync } from './dialects/dialect.ts'
import { OldServer } from './dialects/old-server.ts'
import { Level } from './dialects/server-capabilities.ts'
import { WatchModes } from './dialects/watch-modes.ts'
import { type OpenedSession, SessionOpener } from './establish-session.ts'
import { type ConnectError, identifyServer } from './handshake.ts'
import { Heartbeat } from './heartbeat.ts'
import { type ClientState, ServerSearch } from './server-search.ts'
import type { SessionLease } from './session-lease.ts'
import { CLOSED_BY_SERVER } from './wire-dependencies.ts'

interface Dialect {
  readonly send: Send
  event(event: WatchEvent): void
}

/** An id that no server issues. A server with a leader reports it as expired; any other closes the connection. */
const NO_SUCH_SESSION = { session: sessionIdFromWords(0, 1), password: new Uint8Array(PASSWORD_BYTES) }
const DRAIN_WAITS = 8
const LEASE_EXPIRED = 'the ensemble has not confirmed the session within its timeout'

export class WireAttachment implements ChannelAttachment {
  readonly #state: ClientState
  readonly #receiver: ChannelReceiver
  readonly #running: { stop(): void }[] = []
  readonly #deliveries = new Deliveries<{ readonly kind: 'reply' | 'other'; emit(): void }>(
    ({ emit }) => emit(),
    error => this.#end(`the client threw while it handled a response: ${error}`),
  )
  #opened: OpenedSession | undefined
  #dialect: Dialect | undefined
  #server: string | undefined
  #cancelExpiry = (): void => undefined
  #isOver = false

  constructor(state: ClientState, requested: AttachOptions, receiver: ChannelReceiver) {
    this.#state = state
    this.#receiver = receiver
    const { lease, options } = state
    if (requested.resume === undefined) lease.forget()
    // Closing the expired session needs a leader. A read-only client without ephemerals does not wait for one.
    else if (options.readOnly && !lease.isAlive && !lease.hasEphemerals) {
      this.#end(LEASE_EXPIRED, 'SESSION_EXPIRED')
      return
    }
    this.#watchExpiry()
    const opener = new SessionOpener(state, requested)
    this.#search(requested.timeoutMs)
      .run(attempt => opener.attempt(attempt))
      .then(
        opened => this.#begin(opened),
        ({ message, code }: ConnectError) => this.#end(message, code),
      )
  }

  send(cxid: number, request: ClientRequest): void {
    if (this.#isOver) return
    const { lease } = this.#state
    if (!lease.hasEphemerals && createsEphemeral(request)) {
      lease.ephemeralRequested()
      this.#watchExpiry()
    }
    this.#dialect!.send(request, (answer, zxid) => {
      if (answer.kind === 'refused') this.#deliver(() => this.#receiver.failed(cxid, answer.code, 'not-applied'))
      else this.#deliver(() => this.#receiver.reply(cxid, zxid, answer), 'reply')
    })
  }

  heldUntil(): number {
    return this.#state.lease.heldUntil
  }

  detach(): void {
    this.#stop()
    this.#deliveries.end()
  }

  #begin(opened: OpenedSession): void {
    if (this.#isOver) return
    const { lease, servers, deps, options } = this.#state
    const { connection, endpoint, grant } = opened
    if (!lease.heard(deps.clock.now())) return this.#end(LEASE_EXPIRED, 'SESSION_EXPIRED')
    if (connection.isClosed) return this.#end(CLOSED_BY_SERVER)
    const dialect = dialectOf(opened, event => this.#deliver(() => this.#receiver.event(event)))
    this.#opened = opened
    this.#dialect = dialect
    this.#server = formatServer(endpoint)
    connection.listener = {
      heard: now => lease.heard(now) || this.#end(LEASE_EXPIRED, 'SESSION_EXPIRED'),
      isDelivering: () => !this.#deliveries.idle && !this.#deliveries.ended,
      event: event => dialect.event(event),
      draining: () => this.#deliver(() => this.#drain(opened)),
      closed: (why, code) => this.#end(why, code),
    }
    servers.used(endpoint)
    lease.granted(grant)
    this.#watchExpiry()
    if (opened.needsFence) fenceFormerConnections(opened, lease)
    this.#running.push(new Heartbeat(opened, lease, deps.clock))
    if (grant.readOnly) this.#awaitLeader(grant.timeoutMs)
    this.#deliver(() => this.#receiver.attached(grant))
    const { session, timeoutMs, readOnly } = grant
    options.logger.info('the client is connected', { server: this.#server, session, timeoutMs, readOnly })
  }

  /** Leaves a server that stops once all calls in flight have their answers. Later calls wait for the next server. */
  #drain({ connection }: OpenedSession): void {
    this.#receiver.draining?.()
    // Streams still read. A read without an answer only costs a fence, so the wait for those is limited.
    const leave = (waits: number): void => {
      if (waits > 0 && connection.hasUnanswered) connection.completeLocally(DONE, () => leave(waits - 1))
      else this.#end(CLOSED_BY_SERVER)
    }
    leave(DRAIN_WAITS)
  }

  #awaitLeader(timeoutMs: number): void {
    this.#deliver(() => this.#receiver.serving(false))
    const leave = (): void => this.#end('a server with a leader answers again')
    this.#search(timeoutMs)
      .run(({ dial }) => dial({ timeoutMs, resume: NO_SUCH_SESSION, lastZxidSeen: ZERO }).granted)
      .then(leave, leave)
  }

  #search(timeoutMs: number): ServerSearch {
    const search = new ServerSearch(this.#state, timeoutMs)
    this.#running.push(search)
    return search
  }

  #watchExpiry(): void {
    const { lease, deps } = this.#state
    const leftMs = (): number => Math.max(0, lease.expiresAt - deps.clock.now())
    this.#cancelExpiry()
    if (!lease.isAlive) return
    this.#cancelExpiry = deps.clock.schedule(leftMs(), () =>
      leftMs() > 0 ? this.#watchExpiry() : this.#end(LEASE_EXPIRED, 'SESSION_EXPIRED'),
    )
  }

  #deliver(emit: () => void, kind: 'reply' | 'other' = 'other'): void {
    if (!this.#isOver) this.#deliveries.push({ kind, emit })
  }

  #end(why: string, code: ErrorCode = 'CONNECTION_LOSS'): void {
    if (this.#isOver) return
    const { lease, options } = this.#state
    const wasAlive = lease.isAlive
    if (code === 'SESSION_EXPIRED') lease.expired()
    this.#deliver(() => {
      const what = code === 'SESSION_EXPIRED' ? 'session' : 'connection'
      // Each restart of a server does that. The search warns if no other server answers.
      const level = why === CLOSED_BY_SERVER ? 'info' : 'warn'
      if (wasAlive) options.logger[level](`the client has lost its ${what}`, { server: this.#server, why })
      this.#receiver.detached(code)
    })
    this.#stop()
  }

  #stop(): void {
    if (this.#isOver) return
    this.#isOver = true
    const opened = this.#opened
    if (opened?.capabilities.level === Level.vivarium && opened.connection.hasUnanswered)
      this.#state.lease.needsFence = true
    this.#cancelExpiry()
    for (const each of this.#running) each.stop()
  }
}

function dialectOf({ connection, capabilities }: OpenedSession, emit: Dialect['event']): Dialect {
  const send = withQuorumSync(connection, capabilities)
  if (capabilities.level === Level.vivarium) return { send, event: emit }
  const ordered = withOrderedAuth(connection, send)
  return capabilities.level >= Level.zookeeper36 ? new WatchModes(ordered, emit) : new OldServer(ordered, emit)
}

function createsEphemeral(request: ClientRequest): boolean {
  return request.kind === 'create'
    ? request.mode.ephemeral
    : request.kind === 'multi' && request.steps.some(createsEphemeral)
}

/** It needs neither a permission nor disk space. */
const FENCE: ClientRequest = { kind: 'multi', steps: [] }

/**
 * Keeps a connection to vivarium open during elections, and fences the session's former connections.
 *
 * A server that keeps a connection open submits its unanswered requests to the next leader. That leader does not know
 * whether the session has moved meanwhile, and could apply a write after the client has found that it had no effect.
 * So a client that leaves requests unanswered first commits an empty write on its next connection. The former server
 * finds a txn of the session that it did not submit, and drops the former connection (S6).
 * Call it before any other request. Later requests are answered after the fence, so the caller need not wait.
 */
function fenceFormerConnections({ connection, capabilities }: OpenedSession, lease: SessionLease): void {
  sendDirect(connection, capabilities)(FENCE, answer => {
    if ('code' in answer) return connection.fail(`the server answers with ${answer.code}`)
    lease.needsFence = false
    // Only now, because a server could take the next connection's fence for this one.
    connection.send(identifyServer(true), () => undefined)
  })
}
