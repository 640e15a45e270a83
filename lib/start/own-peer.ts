/** The backend for a lone peer and for a member. Its client exists before a new member has found the others. */
import { type Client, openClient } from '../client/client.js'
import { internalsOf } from '../client/session/client-internals.js'
import { type PeerOptions, resolvePeerOptions } from '../host/options/peer-options.js'
import { clientAccess, type OpenedPeer } from '../host/peer.js'
import { ZooKeeperError } from '../model/errors.js'
import { blockingCause, type Health, type HealthCause, healthOf, withCause } from '../model/health-causes.js'
import { guardLogger } from '../platform/logger.js'
import { defined } from '../platform/option-checks.js'
import { whyUnreadable } from '../platform/secret-files.js'
import { aloneByMistake } from './alone.js'
import { type Backend, type BackendDependencies, onEnd } from './backend.js'
import { OpeningChannel } from './opening-channel.js'
import { reachableHost } from './own-name.js'
import { loneOptions, memberOptions } from './peer-variables.js'

/** Without a quorum the session cannot be closed. The peer then closes after this time. */
const SESSION_CLOSE_MS = 3000

/** Resolves when the peer has opened, or has locked its directory, listens, and looks for the others. */
export async function openOwnPeer(dependencies: BackendDependencies): Promise<Backend> {
  const alone = aloneByMistake(dependencies.variables, dependencies.env, dependencies.whyAlone)
  const options = await peerOptionsOf(dependencies)
  const { clock, random, protocol, historyKept } = resolvePeerOptions(options)
  const { warn } = guardLogger(dependencies.logger, {}, () => undefined)
  const channel = new OpeningChannel({ clock, dataBytesMax: protocol.dataBytesMax, warn }, historyKept !== undefined)
  const client = await openClient(channel, dependencies.client, random)
  const backend = new OwnPeer(client, channel, dependencies, alone)
  if (alone !== undefined) warn(`${alone.message}. ${alone.next}`, { health: alone.code })
  await backend.open(options.thread ? options : { ...options, clock })
  return backend
}

async function peerOptionsOf(dependencies: BackendDependencies): Promise<PeerOptions> {
  const { variables, peer = {}, logger, signal } = dependencies
  const common = { ...defined(peer), logger, signal }
  if (variables.mode === 'lone') {
    const options = loneOptions(variables)
    variables.throwIfRefused()
    return { ...options, ...common }
  }
  const host = await reachableHost(
    variables,
    guardLogger(logger, {}, () => undefined),
  )
  const options = memberOptions(variables, undefined, host)
  const unreadable = options.tcp.secretFile && whyUnreadable(options.tcp.secretFile)
  if (unreadable) variables.refuse(`VIVARIUM_SECRET_FILE ${unreadable}`)
  variables.throwIfRefused()
  const { tcp } = await import('../../transports/tcp/tcp-transport.js')
  const bootstrap = dependencies.bootstrap ? options.peer.bootstrap : undefined
  return { ...options.peer, ...common, bootstrap, transport: tcp(options.tcp) }
}

class OwnPeer implements Backend {
  readonly client: Client<unknown>
  peer: OpenedPeer | undefined
  readonly #channel: OpeningChannel
  readonly #dependencies: BackendDependencies
  readonly #warning: HealthCause | undefined
  #waitsFor = blockingCause('not-running', 'the peer is opening')
  /** Resolves when `Peer.open` has settled. */
  #opening: Promise<void> | undefined

  constructor(
    client: Client<unknown>,
    channel: OpeningChannel,
    dependencies: BackendDependencies,
    warning?: HealthCause,
  ) {
    this.client = client
    this.#warning = warning
    this.#channel = channel
    this.#dependencies = dependencies
    onEnd(client, failure => {
      // A peer that leaves closes its sessions first, and must not be closed in the middle. It reports its own end.
      const isByPeer = channel.isPeerClosing || (this.peer !== undefined && !isRunning(this.peer))
      if (failure !== undefined || !isByPeer) dependencies.ended(failure)
    })
  }

  /** Never rejects: a failure is reported as the end, whenever it comes. */
  open(options: PeerOptions): Promise<void> {
    const { openPeer, ended } = this.#dependencies
    return new Promise(resolve => {
      const opening = openPeer(options, cause => {
        this.#waitsFor = cause
        resolve()
      })
      const refused = (error: ZooKeeperError): void => {
        ended(error)
        this.#channel.settle(undefined)
      }
      this.#opening = opening.then(peer => this.#opened(peer), refused).then(resolve)
    })
  }

  health(): Health {
    const health = this.peer?.health() ?? healthOf([this.#waitsFor])
    const lacksSession = health.ok && this.client.session.id === 0n
    return lacksSession ? withCause(health, blockingCause('not-running', 'the client has no session yet')) : health
  }

  async close(leaves: boolean): Promise<void> {
    await Promise.allSettled([this.client.close({ timeout: SESSION_CLOSE_MS })])
    await this.#opening
    const { peer } = this
    if (peer === undefined) return
    await (leaves && this.#dependencies.variables.mode === 'member' && isRunning(peer) ? peer.leave() : peer.close())
  }

  #opened(peer: OpenedPeer): void {
    const { channel, leaseLost, onEnded, addWarning } = clientAccess.get(peer)!
    if (this.#warning !== undefined) addWarning(this.#warning)
    this.peer = peer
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

function isRunning({ status: { state } }: OpenedPeer): boolean {
  return state === 'running' || state === 'repairing'
}
