/** The backend for a lone peer and for a member. Its client exists before a new member has found the others. */
import cluster from 'node:cluster'
import type { Socket } from 'node:net'
import { type Client, openClient } from '../client/client.js'
import { internalsOf } from '../client/session/client-internals.js'
import { resolvePeerOptions } from '../host/options/peer-options.js'
import { clientAccess, type OpenedPeer } from '../host/peer.js'
import { recentStatus } from '../host/status/peer-inspection.js'
import { ZooKeeperError } from '../model/errors.js'
import { blockingCause, type Health, type HealthCause, healthOf, withCause } from '../model/health-causes.js'
import { RELOAD_WAIT_MS, SESSION_CLOSE_MS } from '../model/timing.js'
import { systemClock } from '../platform/clock.js'
import { onAbort } from '../platform/waits.js'
import type { ClientPort } from '../zookeeper/server/client-port.js'
import { aloneByMistake } from './alone.js'
import { type Backend, type BackendDependencies, onEnd } from './backend.js'
import { LocalSockets } from './local-sockets.js'
import { OpeningChannel } from './opening-channel.js'
import { type OwnOptions, ownOptions } from './own-options.js'
import { threadChoice } from './own-thread.js'
import { instanceOf } from './peer-variables.js'
import { type Instances, keepQuorum, type Pm2, pm2Of, takeOver } from './pm2.js'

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

interface OwnPeerDependencies extends BackendDependencies {
  readonly sockets: Machine['sockets']
  readonly pm2: Pm2 | undefined
  readonly instances: Instances | undefined
  readonly warning: HealthCause | undefined
}

/** Resolves when the peer has opened, or has locked its directory, listens, and looks for the others. */
export async function openOwnPeer(
  dependencies: BackendDependencies,
  { sockets, options } = systemMachine(dependencies),
): Promise<Backend> {
  const { variables, env, guarded } = dependencies
  const pm2 = pm2Of(env)
  const warning = aloneByMistake(variables, env, dependencies.whyAlone)
  const opener = threadChoice(dependencies)
  const { make, instances } = await options()
  const running = await sockets.running()
  const inOwnPlace = running.filter(sockets.isInOwnPlace)
  // A second instance of the service is no script. `Peer.open` refuses it.
  if (inOwnPlace.length > 0 && !cluster.isWorker && !inOwnPlace.some(({ isSameProgram }) => isSameProgram))
    return (await import('./beside-service.js')).openBesideService(inOwnPlace[0]!.path, dependencies)

  const { clock, random, protocol, historyKept } = resolvePeerOptions(make())
  const { warn } = guarded
  const channel = new OpeningChannel({ clock, dataBytesMax: protocol.dataBytesMax, warn }, historyKept !== undefined)
  const client = await openClient(channel, dependencies.client, random)
  const backend = new OwnPeer(client, channel, { ...dependencies, sockets, pm2, instances, warning })
  if (warning !== undefined) warn(`${warning.message}. ${warning.next}`, { health: warning.code })
  const replacesTheOnly = cluster.isWorker && running.length > 0 && running.length === inOwnPlace.length
  await backend.open(waiting => opener(make, clock, waiting), replacesTheOnly)
  return backend
}

class OwnPeer implements Backend {
  readonly client: Client<unknown>
  peer: OpenedPeer | undefined
  isTakingOver = false
  readonly #channel: OpeningChannel
  readonly #dependencies: OwnPeerDependencies
  #waitsFor = blockingCause('not-running', 'the peer is opening')
  /** Resolves when `Peer.open` has settled. */
  #opening: Promise<void> | undefined
  #listening: Promise<unknown> | undefined
  #scripts: Promise<ClientPort> | undefined
  #keepingQuorum: Promise<void> | undefined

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

  /**
   * Never rejects: a failure is reported as the end, whenever it comes.
   *
   * In a reload it resolves when the former process has ended, so that the other instances take the requests until
   * then. It resolves earlier for the only instance, and after `RELOAD_WAIT_MS`. Then calls wait.
   */
  async open(
    openPeer: (waiting: (cause: HealthCause) => void) => Promise<OpenedPeer>,
    replacesTheOnly: boolean,
  ): Promise<void> {
    const { ended, pm2, variables, signal, guarded, sockets } = this.#dependencies
    const formerRuns = async () => (await sockets.running()).some(sockets.isInOwnPlace)
    let cancelLimit: (() => void) | undefined
    await new Promise<void>(resolve => {
      const open = () =>
        openPeer(cause => {
          this.#waitsFor = cause
          this.#listen()
          resolve()
        })
      const waiting = ({ reason }: ZooKeeperError): void => {
        this.#waitsFor = blockingCause('not-running', `waiting for PM2 to stop the former process: ${reason}`)
        guarded[pm2!.isRestart ? 'info' : 'warn'](this.#waitsFor.message)
        this.isTakingOver = replacesTheOnly
        if (replacesTheOnly) resolve()
        else if (pm2!.isRestart) cancelLimit = systemClock().schedule(RELOAD_WAIT_MS, resolve)
      }
      const refused = (error: ZooKeeperError): void => {
        ended(error)
        this.#channel.settle(undefined)
      }
      // `keepQuorum` of another instance may have the directory of a member. A lone peer can have only one instance.
      const mayWait = pm2 !== undefined && (variables.mode === 'member' || (pm2.isRestart && !instanceOf(variables)))
      const opening = mayWait ? takeOver(open, pm2.takeoverMs, signal, { waiting, formerRuns }) : open()
      this.#opening = opening.then(peer => this.#opened(peer), refused).then(resolve)
    })
    cancelLimit?.()
    await this.#listening
  }

  health(): Health {
    const health = this.peer?.health() ?? healthOf([this.#waitsFor])
    const lacksSession = health.ok && this.client.session.id === 0n
    return lacksSession ? withCause(health, blockingCause('not-running', 'the client has no session yet')) : health
  }

  async close(leaves: boolean): Promise<void> {
    await Promise.allSettled([this.client.close({ timeout: SESSION_CLOSE_MS })])
    await this.#opening
    await Promise.allSettled([this.#listening, this.#keepingQuorum, this.#scripts?.then(port => port.close())])
    const { peer } = this
    if (peer === undefined) return
    await (leaves && this.#dependencies.variables.mode === 'member' && isRunning(peer) ? peer.leave() : peer.close())
  }

  /** Listens until stopping begins, so that the next process of a restart does not take itself for a script. */
  #listen(): void {
    const { sockets, signal } = this.#dependencies
    this.#listening ??= sockets.listen(this.#accept).then(stop => (signal.aborted ? stop() : onAbort(signal, stop)))
  }

  /** A script tries again while the peer is not open. */
  readonly #accept = (socket: Socket): void => {
    const { peer } = this
    socket.on('error', () => undefined)
    if (peer === undefined) return void socket.destroy()
    // Other processes connect without data to see whether this one runs. The port is loaded only for a script.
    socket.once('data', (first: Buffer) => {
      if (this.#dependencies.signal.aborted) return void socket.destroy()
      socket.pause().unshift(first)
      this.#scripts ??= import('./script-port.js').then(({ scriptPort }) =>
        scriptPort(peer, this.#dependencies.guarded),
      )
      this.#scripts.then(port => port.accept(socket.resume(), 'unix')).catch(() => socket.destroy())
    })
  }

  #opened(peer: OpenedPeer): void {
    const { channel, leaseLost, onEnded, addWarning } = clientAccess.get(peer)!
    const { warning, pm2, instances, guarded, signal } = this.#dependencies
    if (warning !== undefined) addWarning(warning)
    this.peer = peer
    this.#listen()
    this.#keepingQuorum = instances && keepQuorum(peer, instances, pm2!, guarded, signal)
    internalsOf(this.client).leaseLost = leaseLost
    this.#channel.settle(channel())
    onEnded(({ state, error }) => {
      if (state === 'closed') this.#dependencies.ended()
      if (state === 'failed')
        this.#dependencies.ended(
          new ZooKeeperError(error!.code, `the peer has failed: ${error!.reason}`, { cause: error }),
        )
    })
  }
}

function isRunning(peer: OpenedPeer): boolean {
  const { state } = recentStatus(peer)
  return state === 'running' || state === 'repairing'
}
