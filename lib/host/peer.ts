/**
 * The public `Peer`: one peer of the ensemble, in this process. It is a facade over the running peer, which is in this
 * thread or in a worker thread.
 *
 * - Observables emit the current value first and complete when the peer has ended.
 * - Subscribers run in their own microtasks, never inside a batch of the peer.
 */

import type { Observable, Subject } from 'rxjs'
import { awaitClosing } from '../client/calls/closing.ts'
import { isSameList } from '../client/calls/member-reads.ts'
import { type ReconfigureOptions, readChange } from '../client/calls/reconfigure.ts'
import type { Channel } from '../client/channel/channel.ts'
import { type Client, openClient } from '../client/client.ts'
import { BusMeter } from '../client/session/bus-meter.ts'
import { internalsOf, type LeaseLoss, withPartsClosed } from '../client/session/client-internals.ts'
import { BEGIN_STOP } from '../client/session/client-stop.ts'
import { inSubscriberContext, rxjs } from '../client/streams/rxjs.ts'
import { type CallOptions, type ClientOptions, callNames, checkCallOptions } from '../client/values/client-options.ts'
import { ZooKeeperError } from '../model/errors.ts'
import { type Health, withCause } from '../model/health-causes.ts'
import type { PeerId } from '../model/ids.ts'
import { withJsonForm } from '../model/json-form.ts'
import { type MemberList, toMemberList } from '../model/members/member-entries.ts'
import type { QueueMeter } from '../model/tree/queue-meter.ts'
import type { Certificates } from '../platform/auth/client-tls.ts'
import { rethrowWithCallers } from '../platform/caller.ts'
import { limitsIn } from '../platform/ignored-options.ts'
import { fillKnownClass } from '../platform/known-class.ts'
import { guardLogger, LOGGER } from '../platform/logger.ts'
import { awaitUntilLimit, waitFor } from '../platform/waits.ts'
import type { BackupSummary } from './backup/backup-check.ts'
import { type BackupOptions, type BackupStream, streamBackup } from './backup/take-backup.ts'
import type { ReplicaView } from './clients/replica-view.ts'
import { submitOver } from './members/member-changes.ts'
import type { Metrics } from './metrics/catalog.ts'
import type { MetricsOptions } from './metrics/metrics-options.ts'
import { MetricsReader } from './metrics/metrics-reader.ts'
import { certificateChanges } from './options/client-tls-options.ts'
import type { ResolvedPeerOptions } from './options/peer-options.ts'
import { PeerClass, peerMembers } from './peer-class.ts'
import type { PortAddress, RunningPeer } from './running-peer.ts'
import { offerInspection } from './status/peer-inspection.ts'
import type { MemberReport, StatusReport } from './status/status-report.ts'

type Options = Pick<ResolvedPeerOptions, 'clock' | 'random' | 'service' | 'transport' | 'protocol' | 'logger'>

/** What a client needs of its peer. `start()` opens its client before the peer, and so cannot call `peer.client()`. */
export interface ClientAccess {
  /** @param embedded false for a client in another process */
  channel(embedded?: boolean): Channel
  leaseLost(reason: LeaseLoss): void
  /** Makes `close()` and `leave()` wait for a client that the peer has not opened itself. */
  addClient(zk: object): void
  /** Gives a new peer the meters of clients that it does not open itself. */
  useMeters(buses: BusMeter, queues: QueueMeter): void
  /** Adds the causes of `start()` to the peer's health, and so to its metrics. */
  amendHealth(amend: (health: Health) => Health): void
  /** Calls back once, with the last status. Unlike `status$` it does not load RxJS. */
  onEnded(listener: (status: StatusReport) => void): void
}

export const clientAccess = new WeakMap<OpenedPeer, ClientAccess>()

export class OpenedPeer extends PeerClass {
  /**
   * The replica of this peer, read synchronously. It may lag behind the leader; `view.zxid` is the last transaction
   * that it has applied. After a restart it has what the peer knew to be committed, also without a leader.
   * If the peer has a thread, each look-up waits for it. With `thread: true` it throws CLOSED after the end.
   *
   * @example const stat = peer.view.get('/config')?.stat
   */
  readonly view: ReplicaView
  readonly #peer: RunningPeer
  readonly #options: Options
  readonly #id: PeerId
  readonly #amendments: ((health: Health) => Health)[] = []
  #status: Subject<StatusReport> | undefined
  readonly #onEnded: ((status: StatusReport) => void)[] = []
  readonly #metrics: MetricsReader
  /** The open clients of `client()`. */
  readonly #clients = new Set<object>()
  /** The calls of `close` and `leave` that wait for recipes, in their order. */
  readonly #waitingStops: (() => void)[] = []

  /** @internal Use `Peer.open`. */
  constructor(peer: RunningPeer, options: Options) {
    super()
    this.#peer = peer
    this.#options = options
    Object.defineProperty(this, LOGGER, { value: guardLogger(options.logger, {}, () => undefined) })
    const beginStop = (): void => {
      for (const zk of this.#clients) internalsOf(zk).stop.begin()
    }
    Object.defineProperty(this, BEGIN_STOP, { value: beginStop })
    this.view = peer.view
    offerInspection(this, question => peer.inspect(question), peer.reports)
    this.#id = peer.reported().id
    this.#metrics = new MetricsReader(peer, options.clock, new BusMeter(), () => this.health())
    clientAccess.set(this, {
      channel: embedded => this.#channel(undefined, embedded),
      leaseLost: this.#metrics.leaseLost,
      addClient: zk => this.#addClient(zk),
      useMeters: (buses, queues) => void Object.assign(this.#metrics, { buses, queues }),
      amendHealth: amend => void this.#amendments.push(amend),
      onEnded: listener => (peer.lifecycle.ended ? listener(this.status) : void this.#onEnded.push(listener)),
    })
    peer.onChange(() => {
      if (peer.lifecycle.ended) for (const listener of this.#onEnded.splice(0)) listener(peer.reported())
      // A status lists every member, and a voter of a large fleet has many changes.
      if (this.#status?.observed) this.#status.next(publicStatus(peer.reported()))
      if (peer.lifecycle.ended) this.#status?.complete()
    })
  }

  /** This peer's id in the ensemble. */
  get id(): PeerId {
    return this.#id
  }

  /**
   * The address at which ZooKeeper's own clients connect, with the bound port. Undefined without the option
   * `clientPort`, and after closing.
   */
  get clientPort(): PortAddress | undefined {
    return this.#peer.addresses().clientPort
  }

  /** The address for TLS clients. Undefined without the option `clientPort.tls`, and after closing. */
  get secureClientPort(): PortAddress | undefined {
    return this.#peer.addresses().secureClientPort
  }

  /**
   * Replaces the certificates of `clientPort.tls` for new connections. Omitted fields are kept. Files are read again.
   *
   * @example await peer.replaceCertificates({ key, cert })
   * @throws BAD_OPTIONS, in which case the previous certificates stay in use; CLOSED
   */
  async replaceCertificates(certificates: Certificates = {}): Promise<void> {
    this.#requireRunning()
    await this.#peer.replaceCertificates(certificateChanges(certificates))
  }

  /**
   * The address of ZooKeeper's AdminServer. Undefined without the option `clientPort.adminServer`, if its port was in
   * use, and after closing.
   */
  get adminServer(): PortAddress | undefined {
    return this.#peer.addresses().adminServer
  }

  /**
   * Opens a session on this peer, without a socket. Waits for the ensemble, within `options.timeout`, unless `wait` is
   * false. The client has all rights, unless `identities` restrict it.
   *
   * @example await using zk = await peer.client({ codec: json })
   * @example await using zk = await peer.client({ wait: false, onExpiry: 'renew' })
   * @example await using zk = await peer.client({ identities: [{ scheme: 'digest', id: digestOf('alice:secret') }] })
   * @throws CLOSED if the peer is not running, CONNECTION_LOSS if no session was opened within `options.timeout`
   */
  async client<T = Uint8Array>(options: ClientOptions<T> = {}): Promise<Client<T>> {
    this.#requireRunning()
    const zk = await openClient(this.#channel(options?.identities), options, this.#options.random)
    internalsOf(zk).service ??= this.#options.service
    internalsOf(zk).leaseLost = this.#metrics.leaseLost
    internalsOf(zk).buses = this.#metrics.buses
    internalsOf(zk).queues = this.#metrics.queues
    this.#addClient(zk)
    return zk
  }

  /**
   * Writes a consistent copy of the tree to `stream`, with every write that any member acknowledged before the call.
   * The peer keeps serving. Ends the stream, or destroys it on failure. `vivarium restore` reads the result.
   *
   * @example await peer.backup(createWriteStream('zk.backup', { mode: 0o600 }), { key: await readFile('backup.key') })
   * @throws BAD_ARGUMENTS, ABORTED, CLOSED, STORAGE_FAILED if the stream fails, OVERLOADED while two other backups run,
   * CONNECTION_LOSS or SESSION_EXPIRED without a working ensemble
   */
  backup(stream: BackupStream, options: BackupOptions = {}): Promise<BackupSummary> {
    return streamBackup(given => this.client(given), stream, options)
  }

  /**
   * The current role, leader, zxids, links and more.
   *
   * @example peer.status.role === 'leading'
   */
  get status(): StatusReport {
    return publicStatus(this.#peer.status())
  }

  /**
   * Emits the current status, then each change of role, phase, leader, links or state. Completes when the peer has
   * closed or failed. After a failure, `status.error` has the cause.
   *
   * @example peer.status$.subscribe(({ role, epoch, serving }) => console.log(role, epoch, serving))
   */
  get status$(): Observable<StatusReport> {
    const peer = this.#peer
    const { defer, merge, of, Subject } = rxjs()
    this.#status ??= new Subject()
    const changes = inSubscriberContext(this.#status)
    return defer(() => (peer.lifecycle.ended ? of(this.status) : merge(changes, of(publicStatus(peer.reported())))))
  }

  /**
   * The id of the current leader, which orders the writes. Undefined while this peer knows no leader. To run a job in
   * only one of several processes, see examples/leader-job.ts.
   *
   * @example peer.leader$.subscribe(leader => console.log(leader ?? 'no leader'))
   */
  get leader$(): Observable<PeerId | undefined> {
    const { distinctUntilChanged, map } = rxjs()
    return this.status$.pipe(
      map(status => status.leader),
      distinctUntilChanged(),
    )
  }

  /**
   * All members of the ensemble, and whether this peer has a link to them.
   *
   * @example
   * const isGone = ({ connected }) => !connected
   * peer.members$.subscribe(members => console.log(members.filter(isGone).map(({ id }) => id)))
   */
  get members$(): Observable<readonly MemberReport[]> {
    const { distinctUntilChanged, map } = rxjs()
    return this.status$.pipe(
      map(status => status.members),
      distinctUntilChanged(sameMembers),
    )
  }

  /**
   * The last member list that this peer knows to be committed, or else the list in its options.
   *
   * @example const { members, version } = peer.memberList
   */
  get memberList(): MemberList {
    return this.status.memberList
  }

  /**
   * Emits the current member list, then each change.
   *
   * @example peer.memberList$.subscribe(({ members }) => console.log(Object.keys(members)))
   */
  get memberList$(): Observable<MemberList> {
    const { distinctUntilChanged, map } = rxjs()
    return this.status$.pipe(
      map(status => status.memberList),
      distinctUntilChanged(isSameList),
    )
  }

  /**
   * Changes the members of the running ensemble, from any peer. Needs the option `reconfigEnabled`. Start new voters
   * first. Resolves with the new list as soon as the removed members can be stopped.
   *
   * @example await peer.reconfigure({ join: { 4: 'tcp://10.0.0.4:2888' }, leave: [1] })
   * @param options.timeout milliseconds. @default 30_000
   * @throws RECONFIG_DISABLED, RECONFIG_IN_PROGRESS, BAD_VERSION, BAD_ARGUMENTS, NEW_CONFIG_NO_QUORUM, UNIMPLEMENTED (a
   * standalone peer). After CONNECTION_LOSS, SESSION_EXPIRED, ABORTED and CLOSED, see `error.outcome`.
   */
  async reconfigure(options: ReconfigureOptions): Promise<MemberList> {
    this.#requireRunning()
    return toMemberList(await submitOver(this.#peer.channel(undefined), this.#options, readChange(options), options))
  }

  /**
   * Resolves as soon as the peer is part of a working ensemble.
   *
   * @example await peer.serving({ timeout: 10_000 })
   * @param options.timeout milliseconds. @default none
   * @throws BAD_ARGUMENTS, OPERATION_TIMEOUT, ABORTED, CLOSED, or the code with which the peer has failed
   */
  serving(options: CallOptions = {}): Promise<void> {
    const peer = this.#peer
    const atLimit = (limit: 'timeout' | 'signal'): never => {
      const { signal, timeout } = options
      if (limit === 'signal')
        throw new ZooKeeperError('ABORTED', 'aborted while waiting for the peer to serve', { cause: signal?.reason })
      const reasons = [`the peer does not serve after ${timeout} ms`, ...this.health().reasons]
      throw new ZooKeeperError('OPERATION_TIMEOUT', reasons.join('; '))
    }
    try {
      checkCallOptions(options, callNames)
      if (options.signal?.aborted) atLimit('signal')
      this.#requireRunning()
      if (peer.isServing()) return Promise.resolve()
    } catch (error) {
      return Promise.reject(error)
    }
    const limits = { ms: options.timeout, signal: options.signal, isAwaited: true }
    return waitFor<void>(this.#options.clock, limits, atLimit, (resolve, reject) =>
      peer.onChange(() => {
        const refusal = peer.lifecycle.refusal()
        if (refusal !== undefined) reject(refusal)
        else if (peer.isServing()) resolve()
      }),
    ).catch(rethrowWithCallers)
  }

  /**
   * For a health check of the process: whether this peer is part of a working ensemble, and what is wrong. Never
   * throws. `causes` has a stable code and the next step for each reason: see docs/troubleshooting.md.
   * `safeToStop` says whether this member can stop now without costing the quorum.
   *
   * @example response.writeHead(peer.health().ok ? 200 : 503).end(peer.health().reasons.join('; '))
   */
  health(): Health {
    const amended = this.#amendments.reduce((health, amend) => amend(health), this.#peer.health())
    return this.#metrics.buses.causes().reduce(withCause, amended)
  }

  /**
   * The current metrics, as plain data or in the Prometheus text format. A peer that has failed or closed still reports
   * its status and health. The first call starts measuring event-loop delay and garbage collection.
   *
   * @example const znodes = (await peer.metrics()).zk_znode_count.samples[0]?.value
   * @example response.end(await peer.metrics({ format: 'prometheus' }))
   * @throws BAD_OPTIONS
   */
  metrics(options: MetricsOptions & { readonly format: 'prometheus' }): Promise<string>
  metrics(options?: MetricsOptions & { readonly format?: 'data' | undefined }): Promise<Metrics>
  metrics(options: MetricsOptions = {}): Promise<Metrics | string> {
    return this.#metrics.read(options)
  }

  /**
   * Leaves the ensemble permanently: closes this peer's clients, waits until it is removed from the member list, and
   * closes it. With `autopilot` a standby takes over its vote. The last voter only closes. To restart, use `close()`.
   *
   * - A leave needs a quorum, so it times out while most voters are away.
   * - A standby that is catching up gets one second. Without one, the voters shrink from 7 to 5, 3, 2 and 1. If the
   *   rest would have no quorum, those that are down become standbys.
   * - The last voter stays in the list. Without a store, the ensemble can then start again only with its directory.
   * - Without autopilot, it needs `reconfigEnabled`, and changes no other member.
   *
   * @example await peer.leave({ timeout: 10_000 })
   * @param options.timeout milliseconds until the peer begins to close. If neither it nor `closeTimeoutMs` is set, a
   * change of the members that is in progress extends the wait to at most 10 s. @default closeTimeoutMs
   * @throws BAD_ARGUMENTS, RECONFIG_DISABLED, CLOSED; OPERATION_TIMEOUT: the peer is closed, but may still be a member;
   * ABORTED: with the outcome `unknown`, the peer still leaves and closes
   */
  leave(options: CallOptions = {}): Promise<void> {
    return this.#leave(options).finally(this.#options.clock.waiting?.())
  }

  /** A call that is refused leaves the peer running. */
  async #leave(call: CallOptions): Promise<void> {
    checkCallOptions(call, callNames)
    const { clock, protocol } = this.#options
    const { signal, timeout } = call
    if (signal?.aborted) throw new ZooKeeperError('ABORTED', 'leaving: aborted by its signal', { cause: signal.reason })
    this.#requireRunning()
    const disabled = 'leave() needs one of the options autopilot, join and reconfigEnabled'
    if (!protocol.reconfigEnabled) throw new ZooKeeperError('RECONFIG_DISABLED', disabled)
    const leaving = this.#withClients(() => this.#peer.leaveGracefully(timeout).finally(() => this.#peer.close()))
    await (signal === undefined ? leaving : awaitUntilLimit(clock, 'leaving', { signal }, leaving))
  }

  /**
   * Like `close()`, with limits for the wait. At a limit it rejects with ABORTED or OPERATION_TIMEOUT, and the peer
   * still closes.
   *
   * @example await peer.close({ timeout: 2_000 })
   */
  close(options: CallOptions | undefined): Promise<void>
  /**
   * Stops gracefully. Closes this peer's clients, which deletes their ephemeral znodes. Then a leader hands over.
   * With `autopilot`, a voter first gives its vote to a standby that has caught up.
   * Idempotent. With `autopilot.leaveOnClose` the peer first leaves the ensemble, as with `leave()`.
   * Settles when all timers, sockets and files are released: at the latest after `closeTimeoutMs` plus the time that
   * the disk still needs. Unless that option is set, a last upload to the store that makes progress may take 28.5 s,
   * and a leave during a change of the members 10 s. Rejects if a resource could not be closed cleanly.
   *
   * Before `closeTimeoutMs` begins, it aborts the `signal` of each client, and waits up to 5 s for the recipes that
   * have it. It does not wait for those of `start()`, so close that client and not its peer.
   *
   * The vote moves within 60 % of `closeTimeoutMs`, or stays. A voter also waits while the others need it for a quorum,
   * as when a new disk catches up. After 80 % it closes with a warning, and they continue when it is back.
   *
   * @example await peer.close()
   */
  close(): Promise<void>
  close(options?: CallOptions): Promise<void> {
    const { clock } = this.#options
    const limits = limitsIn('peer.close', options)
    const over = clock.waiting?.()
    const closed = this.#withClients(() => this.#peer.close())
    const closing = over === undefined ? closed : closed.finally(over)
    return limits ? awaitClosing(clock, `closing peer ${this.id}`, closing, limits) : closing
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  #addClient(zk: object): void {
    this.#clients.add(zk)
    internalsOf(zk).onClosed(() => this.#clients.delete(zk))
  }

  /**
   * A stop closes the clients. So it first waits for their recipes, and afterwards for their parts.
   * The end of a recipe often leads to `close()`, which must not begin before a `leave()` that has waited for it.
   */
  #withClients(stop: () => Promise<void>): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#waitingStops.push(() => {
      const parts = [...this.#clients].flatMap(zk => [...internalsOf(zk).parts])
      resolve(withPartsClosed(Promise.try(stop), parts))
    })
    const beginAll = (): void => {
      for (const begin of this.#waitingStops.splice(0)) begin()
    }
    const waits = [...this.#clients].flatMap(zk => internalsOf(zk).stop.finishWork() ?? [])
    if (waits.length === 0) beginAll()
    else void Promise.all(waits).then(beginAll)
    return promise
  }

  #channel(...given: Parameters<RunningPeer['channel']>): Channel {
    const blockingCause = (): string | undefined => {
      // Many calls may time out together, so this does not wait for the peer's thread.
      const { ok, reasons } = this.#peer.reports?.recent(() => this.#peer.health()) ?? this.#peer.health()
      return ok ? undefined : reasons.join('; ')
    }
    return { ...this.#peer.channel(...given), blockingCause }
  }

  #requireRunning(): void {
    const refusal = this.#peer.lifecycle.refusal()
    if (refusal !== undefined) throw refusal
  }
}

type Declared = Exclude<keyof OpenedPeer, 'view'>
peerMembers satisfies Record<Declared, string> & Record<Exclude<keyof typeof peerMembers, Declared>, never>
fillKnownClass(PeerClass, OpenedPeer)

/** A status from the peer's thread is a structured clone, which has no JSON form. */
function publicStatus(status: StatusReport): StatusReport {
  withJsonForm(status.memberList)
  return withJsonForm(status)
}

function sameMembers(a: readonly MemberReport[], b: readonly MemberReport[]): boolean {
  return JSON.stringify(a) === JSON.stringify(b)
}
