/** Attaches clients to the core of a peer in this process, without a socket. */

import type { AttachOptions, Channel, ChannelAttachment, ChannelReceiver } from '../../client/channel/channel.ts'
import { StopListeners } from '../../client/channel/channel.ts'
import { SharedMirrors } from '../../client/channel/shared-mirrors.ts'
import { UpdateLocks } from '../../client/channel/update-locks.ts'
import { type ErrorCode, ZooKeeperError } from '../../model/errors.ts'
import { type ClientId, isSessionId, type SessionId } from '../../model/ids.ts'
import { isBytes } from '../../model/is-bytes.ts'
import type { AuthRequest } from '../../model/messages/request.ts'
import { RateLimit } from '../../model/rate-limit.ts'
import { type Identities, TRUSTED } from '../../model/tree/acl.ts'
import { isZxid } from '../../model/zxid.ts'
import type { ConnectionInfo } from '../../platform/auth/auth-scheme.ts'
import { ipIdentities } from '../../platform/auth/authenticator.ts'
import type { ClientClock } from '../../platform/clock.ts'
import type { ReportingClient } from '../consumers/attached-consumers.ts'
import type { ClientEffect, Serving } from '../durability/held-answers.ts'
import {
  type AttachmentDependencies,
  type Caller,
  LocalAttachment,
  type LocalChannelDependencies,
  verifyCredentials,
} from './local-attachment.ts'

/** Describes the client of a channel. The default is the application itself. */
export interface ChannelOptions {
  /** @default TRUSTED without an address; else the address as scheme `ip`, and the certificate as `x509` */
  readonly identities?: Identities | undefined
  /** The remote address of the client's socket. */
  readonly address?: string | undefined
  readonly proved?: ConnectionInfo['proved']
  readonly embedded?: boolean
  /** The client is a part of the peer, and takes no leases. */
  readonly isInternal?: boolean
  readonly atPeerPort?: Caller['atPeerPort']
}

export class LocalChannels {
  readonly #dependencies: AttachmentDependencies
  readonly #attachments = new Map<ClientId, LocalAttachment>()
  /** The attached clients that may take leases in this process. */
  readonly #ofApplication = new Set<ClientId>()
  readonly #updateLocks = new UpdateLocks()
  readonly #mirrors = new SharedMirrors()
  readonly #departing: DepartingClients
  readonly #stopListeners = new StopListeners()
  #lastClient = 0
  #serving: Serving = { kind: 'serving', serving: false, confirming: false }
  #closed = false
  #refusesApplication = false

  constructor(dependencies: LocalChannelDependencies) {
    this.#departing = new DepartingClients(dependencies.clock)
    this.#dependencies = { ...dependencies, refusals: new RateLimit(60_000) }
  }

  get size(): number {
    return this.#attachments.size
  }

  /**
   * @param processName the name of this process in its store
   * @param authorFor gives the author of a session that states none
   */
  channel(
    { identities, address, proved, atPeerPort, embedded = true, isInternal = false }: ChannelOptions = {},
    processName?: string,
    authorFor?: (service: string | undefined) => string | undefined,
  ): Channel {
    const caller = (): Caller => ({
      address,
      proved,
      atPeerPort,
      embedded,
      identities:
        identities?.map(({ scheme, id }) => ({ scheme, id })) ??
        (address === undefined ? TRUSTED : [...ipIdentities(address), ...(proved?.x509 ?? [])]),
    })
    return {
      dataBytesMax: this.#dependencies.dataBytesMax,
      outstandingMax: this.#dependencies.outstandingMax,
      clock: this.#dependencies.clock,
      warn: (message, fields) => this.#dependencies.logger.warn(message, fields),
      updateLocks: this.#updateLocks,
      mirrors: this.#mirrors,
      attach: (options, receiver) =>
        this.#attach(
          { author: authorFor?.(options.service), ...options },
          receiver,
          caller(),
          embedded && !isInternal,
          processName,
        ),
      onStopped: this.#stopListeners.add,
      expiresWithLease: true,
      hasAllRights: identities === undefined && address === undefined,
      followSubtree: (path, options, receiver) =>
        this.#dependencies.followSubtree(path, options, receiver, this.#identitiesWith(caller(), options.credentials)),
      readReplica: request => this.#dependencies.readReplica(request, caller().identities),
      nextProgress: this.#dependencies.nextProgress,
      history: this.#dependencies.znodeHistory?.of(caller().identities),
    }
  }

  /** A feed needs no attachment, so it verifies the credentials of its client by itself. */
  #identitiesWith(caller: Caller, credentials: readonly AuthRequest[] = []): Identities {
    const { authenticator, logger } = this.#dependencies
    if (caller.identities === TRUSTED) return TRUSTED
    return credentials.reduce((known, request) => {
      // The verifier zeroes the bytes.
      const proved = verifyCredentials(authenticator, { ...request, auth: request.auth.slice() }, known, caller)
      if (typeof proved !== 'string') return proved.all
      logger.warn('a login from addAuth is refused, so a mirror or feed lacks what only it may read', { code: proved })
      return known
    }, caller.identities)
  }

  /** Queues an effect for its client. Drops it if the client has detached. */
  perform(effect: ClientEffect): void {
    const attachment = this.#attachments.get(effect.client)
    if (attachment === undefined) return
    if (effect.kind === 'detachClient') this.#remove(effect.client)
    attachment.deliver(effect)
  }

  serving(serving: boolean, confirming = false): void {
    if (serving === this.#serving.serving && confirming === this.#serving.confirming) return
    this.#serving = { kind: 'serving', serving, confirming }
    for (const attachment of this.#attachments.values()) attachment.deliver(this.#serving)
  }

  get clients(): ReportingClient[] {
    return Array.from(this.#attachments.values(), ({ reporting }) => reporting)
  }

  embeddedSessions(): Set<SessionId> {
    return new Set([...this.#attachments.values()].flatMap(each => (each.embedded ? (each.session ?? []) : [])))
  }

  /** Makes the embedded clients close their sessions. Resolves with the time they took, at most `limitMs`. */
  endSessions(limitMs: number): Promise<number> {
    const { serving, confirming } = this.#serving
    const clients = serving || confirming ? [...this.#attachments].filter(([, { embedded }]) => embedded) : []
    for (const [, attachment] of clients) attachment.deliver({ kind: 'closing' })
    const ids = clients.map(([client]) => client)
    return this.#departing.wait(ids, limitMs)
  }

  /** Refuses further clients of the application, unless one is still attached. Returns whether it does. */
  closeToApplication(): boolean {
    this.#refusesApplication = this.#ofApplication.size === 0
    return this.#refusesApplication
  }

  #remove(client: ClientId): boolean {
    this.#ofApplication.delete(client)
    const attachment = this.#attachments.get(client)
    if (attachment !== undefined) this.#dependencies.detached?.(attachment.reporting)
    this.#departing.left(client)
    return this.#attachments.delete(client)
  }

  /** Called when the peer has stopped. Detaches all clients, including those that attach later. */
  close(code: ErrorCode): void {
    this.#closed = true
    this.serving(false)
    for (const client of [...this.#attachments.keys()]) this.perform({ kind: 'detachClient', client, code })
    this.#stopListeners.notify()
  }

  #attach(
    options: AttachOptions,
    receiver: ChannelReceiver,
    caller: Caller,
    isOfApplication: boolean,
    processName?: string,
  ): ChannelAttachment {
    if (!isValid(options)) throw new ZooKeeperError('BAD_ARGUMENTS', 'invalid session options')
    this.#lastClient++
    const client = this.#lastClient as ClientId
    const attachment = new LocalAttachment(client, receiver, this.#dependencies, caller, () => {
      if (this.#remove(client)) this.#dependencies.push({ kind: 'clientDetached', client })
    })
    if (this.#closed || (isOfApplication && this.#refusesApplication)) {
      attachment.deliver({ kind: 'detachClient', client, code: 'CLOSED' })
      return attachment
    }
    this.#attachments.set(client, attachment)
    if (isOfApplication) this.#ofApplication.add(client)
    attachment.isResumed = options.resume !== undefined
    attachment.deliver(this.#serving)
    const { timeoutMs, resume, lastZxidSeen, readOnly, author } = options
    const { identities, embedded } = caller
    const optional = { ...(readOnly === true && { readOnly }), ...(processName !== undefined && { processName }) }
    this.#dependencies.push({
      kind: 'clientAttached',
      client,
      attachment: { timeoutMs, resume, lastZxidSeen, identities, embedded, ...optional, ...(author && { author }) },
    })
    return attachment
  }
}

/** The timeout and the session are sent to the leader, so both must be encodable. */
function isValid({ timeoutMs, resume, lastZxidSeen }: AttachOptions): boolean {
  if (!Number.isSafeInteger(timeoutMs) || !isZxid(lastZxidSeen)) return false
  return resume === undefined || (isSessionId(resume.session) && isBytes(resume.password))
}

/**
 * The embedded clients that a closing peer waits for. Their sessions cannot move to another peer, so each client closes
 * its own. Their ephemeral znodes are then deleted at once, without waiting for the sessions to expire.
 */
class DepartingClients {
  readonly #clock: ClientClock
  readonly #clients = new Set<ClientId>()
  #allLeft: () => void = () => undefined

  constructor(clock: ClientClock) {
    this.#clock = clock
  }

  /** Resolves with the elapsed time when all of these clients have detached, or after `limitMs`. */
  wait(clients: Iterable<ClientId>, limitMs: number): Promise<number> {
    for (const client of clients) this.#clients.add(client)
    if (this.#clients.size === 0) return Promise.resolve(0)
    const since = this.#clock.now()
    return new Promise(resolve => {
      const cancel = this.#clock.schedule(limitMs, () => resolve(limitMs))
      this.#allLeft = () => {
        cancel()
        resolve(Math.min(this.#clock.now() - since, limitMs))
      }
    })
  }

  left(client: ClientId): void {
    if (this.#clients.delete(client) && this.#clients.size === 0) this.#allLeft()
  }
}
