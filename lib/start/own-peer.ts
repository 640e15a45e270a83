/**
 * The backend for a lone peer and for a member.
 *
 * - Its client exists before a new member has found the others.
 * - A member whose fleet has gone on without it gets a new peer under the same client. The session expires first, then
 *   the former peer releases everything, and only then the next one opens.
 * - So does a member whose machine has got another address (container/address-watch.ts).
 */
import cluster from 'node:cluster'
import type { Socket } from 'node:net'
import { type Client, openClient } from '../client/client.ts'
import { busMeterOf } from '../client/session/bus-meter.ts'
import { internalsOf } from '../client/session/client-internals.ts'
import { isLeftOut, leftOutProcess } from '../host/lifecycle.ts'
import { resolvePeerOptions } from '../host/options/peer-options.ts'
import type { StoreOptions } from '../host/options/store-options.ts'
import { clientAccess, type OpenedPeer } from '../host/peer.ts'
import { recentStatus } from '../host/status/peer-inspection.ts'
import { hasCode, ZooKeeperError } from '../model/errors.ts'
import { blockingCause, type Health, type HealthCause, healthOf, withCause } from '../model/health-causes.ts'
import { RELOAD_WAIT_MS, SESSION_CLOSE_MS } from '../model/timing.ts'
import { queueMeterOf } from '../model/tree/queue-meter.ts'
import { systemClock } from '../platform/clock.ts'
import { rethrowWithRemedy } from '../platform/stopping/cluster-worker.ts'
import { backOff, onAbort, pause } from '../platform/waits.ts'
import type { ClientPort } from '../zookeeper/server/client-port.ts'
import { type Backend, type BackendDependencies, onEnd } from './backend.ts'
import { AddressWatch, lostAddress, STRANDED_MS } from './container/address-watch.ts'
import { LocalSockets } from './local-sockets.ts'
import { OpeningChannel } from './opening-channel.ts'
import { type OwnOptions, ownOptions } from './own-options.ts'
import { threadChoice } from './own-thread.ts'
import { instanceOf } from './peer-variables.ts'
import { type Instances, keepQuorum, type Pm2, pm2Of, takeOver } from './pm2.ts'

/** The pause before a new peer doubles from the first to the last value, until a peer has lasted that long. */
const [REOPEN_MS, REOPEN_MS_MAX] = [100, 30_000]
/** The record has long dropped the earlier ones. */
const FORMER_KEPT = 16
const ADDRESS_LOOK_MS = 500

const NUMBER_WORKERS =
  'Number them from 0 with cluster.fork({ NODE_APP_INSTANCE: n }). A replacement takes the number of an ended worker'
const FORM_FLEET = 'Set VIVARIUM_STORE and VIVARIUM_SECRET_FILE, so that they share their data as members'

const loadScriptPort = () => import('./script-port.ts')

/** What depends on the sockets, the DNS and the files of the machine. The simulation has its own. */
export interface Machine {
  readonly sockets: Pick<LocalSockets, 'running' | 'isInOwnPlace' | 'listen'>
  options(): Promise<OwnOptions>
}

function systemMachine(dependencies: BackendDependencies): Machine {
  const { variables, env } = dependencies
  const sockets = new LocalSockets(variables, env)
  return { sockets, options: () => ownOptions(dependencies, sockets, pm2Of(env) !== undefined) }
}

/** Gets each reason for which the peer has not opened yet. */
type Waiting = (cause: HealthCause) => void

interface OwnPeerDependencies extends BackendDependencies {
  readonly sockets: Machine['sockets']
  readonly pm2: Pm2 | undefined
  readonly instances: Instances | undefined
  readonly address: string | undefined
  readonly movable: OwnOptions['movable']
  openWith(more: StoreOptions, waiting: Waiting): Promise<OpenedPeer>
}

const OLD_SIGNALS =
  'start: the global AbortSignal has no any(), as in the jsdom of Jest 29. ' +
  'Begin the test file with /** @jest-environment node */, or use Jest 30'

/** Resolves when the peer has opened, or has locked its directory, listens, and looks for the others. */
export async function openOwnPeer(
  dependencies: BackendDependencies,
  { sockets, options } = systemMachine(dependencies),
): Promise<Backend> {
  if (typeof AbortSignal.any !== 'function') throw new ZooKeeperError('BAD_OPTIONS', OLD_SIGNALS)
  const { env, guarded } = dependencies
  const pm2 = pm2Of(env)
  const opener = threadChoice(dependencies)
  const { make, instances, address, movable } = await options()
  const running = await sockets.running()
  const inOwnPlace = running.filter(sockets.isInOwnPlace)
  // A second instance of the service is no script. `Peer.open` refuses it.
  if (inOwnPlace.length > 0 && !cluster.isWorker && !inOwnPlace.some(({ isSameProgram }) => isSameProgram))
    return (await import('./beside-service.ts')).openBesideService(inOwnPlace[0]!.path, dependencies)

  const { clock, random, protocol, historyKept } = resolvePeerOptions(make())
  const { warn } = guarded
  const channel = new OpeningChannel({ clock, dataBytesMax: protocol.dataBytesMax, warn }, historyKept !== undefined)
  const client = await openClient(channel, dependencies.client, random)
  const openWith = (more: StoreOptions, waiting: Waiting) =>
    opener(() => ({ ...make(), ...more, logFollowsTree: true }), clock, waiting)
  const own = { sockets, pm2, instances, address, movable, openWith }
  const backend = new OwnPeer(client, channel, { ...dependencies, ...own })
  const replacesTheOnly = cluster.isWorker && running.length > 0 && running.length === inOwnPlace.length
  await backend.open(replacesTheOnly)
  if (backend.isTakingOver)
    channel.readFormer = (...given) =>
      void import('./beside-service.ts')
        .then(({ readFromFormer }) => readFromFormer(running[0]!.path, ...given))
        .catch(error => guarded.warn('the former process cannot be asked, so mirrors wait for its stop', { error }))
  return backend
}

class OwnPeer implements Backend {
  readonly client: Client<unknown>
  peer: OpenedPeer | undefined
  isTakingOver = false
  readonly #channel: OpeningChannel
  readonly #dependencies: OwnPeerDependencies
  /** Resolves when the last `Peer.open` has settled. */
  #opening: Promise<void> | undefined
  #listening: Promise<unknown> | undefined
  #scripts: Promise<ClientPort> | undefined
  #keepingQuorum: Promise<void> | undefined
  /** The last session of the former peer. */
  #formerSession = 0n
  /** The store's names for the former peers. The platform cannot prove their end while this process runs. */
  #formerProcesses: readonly string[] = []
  #reopenings = 0

  constructor(client: Client<unknown>, channel: OpeningChannel, dependencies: OwnPeerDependencies) {
    this.client = client
    this.#channel = channel
    this.#dependencies = dependencies
    onEnd(client, failure => {
      // A peer that leaves closes its sessions first, and must not be closed in the middle. It reports its own end.
      const isByPeer = channel.isPeerClosing || (this.peer !== undefined && !isRunning(this.peer))
      if (failure !== undefined || !isByPeer) dependencies.ended(failure)
    })
  }

  get address(): string | undefined {
    return this.#dependencies.movable?.current ?? this.#dependencies.address
  }

  /**
   * Never rejects: a failure is reported as the end, whenever it comes.
   *
   * In a reload it resolves when the former process has ended, so that the other instances take the requests until
   * then. It resolves earlier for the only instance, and after `RELOAD_WAIT_MS`. Then calls wait.
   */
  async open(replacesTheOnly: boolean): Promise<void> {
    const { pm2, variables, signal, guarded, sockets } = this.#dependencies
    const formerRuns = async () => (await sockets.running()).some(sockets.isInOwnPlace)
    let cancelLimit: (() => void) | undefined
    await new Promise<void>(resolve => {
      const open = () =>
        this.#openNext(cause => {
          this.#channel.waitsFor = cause
          this.#listen()
          resolve()
        })
      const waiting = ({ reason }: ZooKeeperError): void => {
        this.#channel.waitsFor = blockingCause('not-running', `waiting for PM2 to stop the former process: ${reason}`)
        guarded[pm2!.isRestart ? 'info' : 'warn'](this.#channel.waitsFor.message)
        this.isTakingOver = replacesTheOnly
        if (replacesTheOnly) resolve()
        else if (pm2!.isRestart) cancelLimit = systemClock().schedule(RELOAD_WAIT_MS, resolve)
      }
      // `keepQuorum` of another instance may have the directory of a member. A lone peer can have only one instance.
      const mayWait = pm2 !== undefined && (variables.mode === 'member' || (pm2.isRestart && !instanceOf(variables)))
      const opening = mayWait ? takeOver(open, pm2.takeoverMs, signal, { waiting, formerRuns }) : open()
      // PM2 numbers its workers itself.
      const steps = [variables.mode === 'lone' && FORM_FLEET, pm2 === undefined && NUMBER_WORKERS].filter(Boolean)
      const advised = steps.length === 0 ? opening : opening.catch(error => rethrowWithRemedy(error, steps.join('. ')))
      this.#opening = advised.then(this.#opened, this.#refused).then(resolve)
    })
    cancelLimit?.()
    await this.#listening
  }

  health(): Health {
    const health = this.peer?.health() ?? healthOf([this.#channel.waitsFor])
    const lacksSession = health.ok && this.client.session.id === this.#formerSession
    return lacksSession ? withCause(health, blockingCause('not-running', 'the client has no session yet')) : health
  }

  async close(leaves: boolean): Promise<void> {
    await Promise.allSettled([this.client.close({ timeout: SESSION_CLOSE_MS })])
    await this.#opening
    await Promise.allSettled([this.#listening, this.#keepingQuorum, this.#scripts?.then(port => port.close())])
    const { peer } = this
    const { variables, peer: given } = this.#dependencies
    try {
      await (leaves && variables.mode === 'member' && peer && isRunning(peer) ? peer.leave() : peer?.close())
    } finally {
      if (typeof given?.store === 'object') await given.store.close?.()
    }
  }

  /** Listens until stopping begins, so that the next process of a restart does not take itself for a script. */
  #listen(): void {
    const { sockets, signal } = this.#dependencies
    this.#listening ??= sockets
      .listen(this.#accept, loadScriptPort)
      .then(stop => (signal.aborted ? stop() : onAbort(signal, stop)))
  }

  /** A script tries again while the peer is not open. */
  readonly #accept = (socket: Socket): void => {
    const { peer } = this
    socket.on('error', () => undefined)
    if (peer === undefined) return void socket.destroy()
    // Other processes connect without data to see whether this one runs. The port is created only for a script.
    socket.once('data', (first: Buffer) => {
      if (this.#dependencies.signal.aborted || peer !== this.peer) return void socket.destroy()
      socket.pause().unshift(first)
      this.#scripts ??= loadScriptPort().then(({ scriptPort }) => scriptPort(peer, this.#dependencies.guarded))
      this.#scripts.catch(() => {
        this.#scripts = undefined
      })
      this.#scripts.then(port => port.accept(socket.resume(), 'unix')).catch(() => socket.destroy())
    })
  }

  #openNext(waiting: Waiting): Promise<OpenedPeer> {
    const { peer: given, openWith } = this.#dependencies
    const adapter = typeof given?.store === 'object' && { store: withoutClose(given.store) }
    const stopsAtSignal = given?.closeTimeoutMs === undefined
    return openWith({ ...adapter, stopsAtSignal, formerProcesses: this.#formerProcesses }, waiting)
  }

  readonly #opened = (peer: OpenedPeer): void => {
    const { channel, leaseLost, useMeters, onEnded, amendHealth } = clientAccess.get(peer)!
    const { pm2, instances, movable, variables, guarded, signal, ended } = this.#dependencies
    const { clock } = this.#channel
    const [openedAt, inUse] = [clock.now(), new AbortController()]
    const untilEnd = AbortSignal.any([signal, inUse.signal])
    amendHealth(health => internalsOf(this.client).firstLoad?.addTo(health) ?? health)
    this.peer = peer
    this.#listen()
    this.#keepingQuorum = instances && keepQuorum(peer, instances, pm2!, guarded, untilEnd)
    internalsOf(this.client).leaseLost = leaseLost
    useMeters(busMeterOf(internalsOf(this.client)), queueMeterOf(internalsOf(this.client)))
    this.#channel.settle(channel())
    const replace = (why: string, mayClose?: () => Promise<void>): void => {
      if (clock.now() - openedAt >= REOPEN_MS_MAX) this.#reopenings = 0
      this.#opening = this.#replace(peer, why, mayClose).then(this.#opened, this.#refused)
    }
    onEnded(({ error }) => {
      inUse.abort()
      if (isLeftOut(error))
        this.#formerProcesses = this.#formerProcesses.concat(leftOutProcess(error!) ?? []).slice(-FORMER_KEPT)
      // It is being replaced already.
      if (peer !== this.peer) return
      if (error === undefined) return ended()
      if (!isLeftOut(error) || signal.aborted)
        return ended(new ZooKeeperError(error.code, `the peer has failed: ${error.reason}`, { cause: error }))
      replace('the fleet has gone on without this member, which joins again')
    })
    if (movable === undefined) return
    const hasStore = variables.store !== undefined
    const watch = new AddressWatch({ peer, address: movable, hasStore, clock, logger: guarded, signal: untilEnd })
    amendHealth(health => watch.addTo(health))
    void watch.untilMovable().then(() => {
      if (!untilEnd.aborted)
        replace(
          `this member joins again at its new address${hasStore ? ', once the store has its last writes' : ''}`,
          () => watch.untilStored(),
        )
    })
  }

  readonly #refused = (error: ZooKeeperError): void => {
    this.#dependencies.ended(error)
    this.#channel.settle(undefined)
  }

  /** Ends the session and its leases synchronously. Resolves with the next peer. */
  async #replace(former: OpenedPeer, why: string, mayClose?: () => Promise<void>): Promise<OpenedPeer> {
    const { pm2, guarded, signal } = this.#dependencies
    const afterMs = backOff(this.#reopenings++, REOPEN_MS, REOPEN_MS_MAX)
    guarded.warn('this instance needs no restart: its session has expired, and it joins with a new peer', { afterMs })
    this.peer = undefined
    this.#channel.waitsFor = blockingCause('joining', why)
    this.#formerSession = this.client.session.id
    this.#channel.reset()
    const scriptsClosed = Promise.allSettled([this.#scripts?.then(port => port.close())])
    if (mayClose !== undefined) await scriptsClosed.then(mayClose)
    // The peer logs what it cannot release, and the next one fails if it needs that.
    await Promise.allSettled([former.close(), this.#keepingQuorum, scriptsClosed])
    this.#scripts = undefined
    await pause(this.#channel.clock, afterMs, signal)
    const open = () =>
      this.#openNext(cause => {
        this.#channel.waitsFor = cause
      })
    // `keepQuorum` of another instance may have taken the directory meanwhile.
    return this.#openAtHeldAddress(() =>
      pm2 ? takeOver(open, pm2.takeoverMs, signal, { waiting() {}, formerRuns: async () => false }) : open(),
    )
  }

  /**
   * A peer that cannot listen ends the client, so this waits for an address. A new IPv6 address is listed before it can
   * be bound. If the machine has a new address that stays of no use, it gives up, so that a restart can choose again.
   */
  async #openAtHeldAddress(open: () => Promise<OpenedPeer>): Promise<OpenedPeer> {
    const { movable, signal } = this.#dependencies
    const { clock } = this.#channel
    const former = movable?.current
    for (let giveUpAt = Number.POSITIVE_INFINITY; ; await pause(clock, ADDRESS_LOOK_MS, signal)) {
      signal.throwIfAborted()
      if (movable === undefined || clock.now() >= giveUpAt) return open()
      try {
        if (movable.renew()) return await open()
      } catch (error) {
        if (!hasCode(error, 'TRANSPORT_FAILED') || (movable.current === former && movable.isHeld())) throw error
      }
      const hasAddress = movable.isHeld() || movable.hasGained()
      giveUpAt = hasAddress ? Math.min(giveUpAt, clock.now() + STRANDED_MS) : Number.POSITIVE_INFINITY
      this.#channel.waitsFor = lostAddress(former!, true)
    }
  }
}

type Store = Extract<StoreOptions['store'], object>

/** The application's adapter serves each peer in turn, so no peer may close it. */
function withoutClose(store: Store): Store {
  return {
    maxBytes: store.maxBytes,
    processes: store.processes,
    read: (...given) => store.read(...given),
    write: (...given) => store.write(...given),
    delete: (...given) => store.delete(...given),
    hasObject: store.hasObject?.bind(store),
    traits: store.traits,
  }
}

function isRunning(peer: OpenedPeer): boolean {
  const { state } = recentStatus(peer)
  return state === 'running' || state === 'repairing'
}
