/** `connect` with a store: the client reads the fleet's record there, and uses the peer ports of its members. */

import { resolveTcpOptions } from '../../../../transports/tcp/tcp-options.ts'
import { TcpTransport } from '../../../../transports/tcp/tcp-transport.ts'
import type { Client } from '../../../client/client.ts'
import { internalsOf } from '../../../client/session/client-internals.ts'
import { endedBy } from '../../../client/session/session-end.ts'
import { decodeRecord, type FleetRecord } from '../../../fleet/store/record.ts'
import { serviceAuthor } from '../../../model/author.ts'
import { hasCode, reasonIn, ZooKeeperError } from '../../../model/errors.ts'
import { bootstrapIdOf } from '../../../model/members/lineage.ts'
import type { DynamicConfig } from '../../../model/members/member-list.ts'
import { systemClock } from '../../../platform/clock.ts'
import { systemRandom } from '../../../platform/random.ts'
import type { Transport } from '../../../platform/transport/transport.ts'
import { EncryptedStore } from '../../../store/encrypted-store.ts'
import { openStore } from '../../../store/open-store.ts'
import type { Store } from '../../../store/store.ts'
import { warnOfStrayCharacter } from '../../../store/store-url.ts'
import { type ConnectOptions, resolveConnectOptions, type WireOptions } from '../connect-options.ts'
import { formatServer, type Server } from '../connect-string.ts'
import { openEnsembleClient } from '../ensemble-channel.ts'
import { followMemberList } from '../server-list.ts'
import { SessionLease } from '../session-lease.ts'
import { tlsContexts } from '../tls-context.ts'
import type { WireDependencies } from '../wire-dependencies.ts'
import { dialMember } from './dial-member.ts'
import { FleetServers, type OnStopped } from './fleet-servers.ts'

export { shownUrl } from '../../../store/store-url.ts'

const STOPPED =
  'the fleet of this store has stopped. Start a member. If a refused setting keeps your service from starting, ' +
  `run this with its variables: node -e "import('vivarium').then(v => v.start({ stopOnSignal: true }))"`

const RETIRED =
  'the record in this store is retired: the fleet may have moved to another store. ' +
  'If so, use the new URL after the move. A move ends when the members of all services have the new VIVARIUM_STORE'
const ARRIVING = 'a fleet is moving to this store, and has not arrived yet. Use the URL of the old store until then'
const EMPTY = 'no fleet has started in this store. Check its URL, or start a member'

/** The simulation supplies its own. */
export interface FleetDependencies extends Pick<WireDependencies, 'clock' | 'random' | 'mayTry'> {
  readonly transport: Pick<Transport, 'dial' | 'close'>
  /** The name of this machine, for the author of the session. */
  readonly host?: string
  /** Aborts when the application begins to stop. */
  readonly stopping?: AbortSignal
  /** A list that this process has read from the store before. It counts until the store answers. */
  readonly lastList?: DynamicConfig | undefined
}

/** For tools that ask each member, without a session. */
export interface Fleet {
  /** Reads the store. Rejects with its errors, or with CONNECTION_LOSS if no fleet runs. */
  members(): Promise<Server[]>
  /** The list that `members` has last read. */
  list(): DynamicConfig | undefined
  /** Why what `members` has last returned may be out of date. */
  whyStale(): string | undefined
  /** They reach what `members` has last returned. */
  readonly dependencies: WireDependencies
  close(): Promise<void>
}

export async function openFleetConnection<T = Uint8Array>(
  store: string | Store,
  options: ConnectOptions<T>,
  given: Partial<FleetDependencies> = {},
): Promise<Client<T>> {
  const { client, wire } = resolveConnectOptions(store, options)
  const { deps, readList, whyStale, close } = await openAccess(
    store,
    wire,
    given,
    (): string | undefined => servers.bootstrapId,
  )
  const lease = new SessionLease(deps.clock)
  const servers = new FleetServers({
    readList,
    whyStale,
    random: deps.random,
    lease,
    member: options.member,
    stopping: given.stopping,
    lastList: given.lastList,
  })
  const release = () => close().catch(error => wire.logger.warn('the store did not close cleanly', { error }))
  const named = { ...client, author: client.author ?? serviceAuthor(client.service, given.host) }
  const whole = await openEnsembleClient({ options: wire, deps, servers, lease }, named).catch(async error => {
    await release()
    throw error
  })
  internalsOf(whole).onClosed(() => void release())
  followMemberList(whole, wire, list => servers.learn(list))
  return whole.chroot(client.chroot)
}

/** @throws BAD_OPTIONS */
export async function openFleet(store: string | Store, options: ConnectOptions): Promise<Fleet> {
  let list: DynamicConfig | undefined
  const { wire } = resolveConnectOptions(store, options)
  const { deps, readList, whyStale, close } = await openAccess(store, wire, {}, () => bootstrapIdOf(list))
  return {
    async members() {
      list = await readList()
      return list.members.map(({ address }) => ({ path: address, isPeer: true }))
    },
    list: () => list,
    whyStale,
    dependencies: deps,
    close,
  }
}

/** A `Store` of the application stays open, because a peer or another client may use it too. */
async function openAccess(
  store: string | Store,
  wire: WireOptions,
  given: Partial<FleetDependencies>,
  bootstrapId: () => string | undefined,
) {
  const withSecret = secretTransport(wire)
  const { clock = systemClock(), random = systemRandom(), transport = tlsTransport(wire) ?? withSecret } = given
  const adapter = typeof store === 'string' ? await openStore(store.trim()) : store
  if (typeof store === 'string') warnOfStrayCharacter(store, 'VIVARIUM_CONNECT', wire.logger)
  const objects = new EncryptedStore(adapter, { clock, secrets: () => withSecret.storeKeys()! })
  const closing = new AbortController()
  withSecret.logTo(wire.logger)
  withSecret.followSecretFile()
  const deps: WireDependencies = {
    dial: (endpoint, handlers) =>
      dialMember(transport, { address: formatServer(endpoint), bootstrapId: bootstrapId() }, handlers),
    resolve: async host => [host],
    mayTry: given.mayTry,
    clock,
    random,
  }
  let isRetired = false
  return {
    deps,
    async readList(stopped?: OnStopped): Promise<DynamicConfig> {
      const { list, end, retired = false } = await recordIn(objects, closing.signal)
      if (retired && !isRetired) wire.logger.warn(RETIRED)
      isRetired = retired
      if (end === undefined) return list
      if (!retired) stopped?.(list, end.by)
      throw new ZooKeeperError('CONNECTION_LOSS', retired ? RETIRED : STOPPED)
    },
    whyStale: () => (isRetired ? RETIRED : undefined),
    async close(): Promise<void> {
      closing.abort()
      await Promise.all([withSecret.close(), transport.close(), adapter !== store && adapter.close?.()])
    },
  }
}

function secretTransport({ secret, secretFile }: WireOptions): TcpTransport {
  try {
    return new TcpTransport(resolveTcpOptions({ port: 0, secret, secretFile }))
  } catch (cause) {
    throw new ZooKeeperError('BAD_OPTIONS', reasonIn(cause).replace('tcp()', 'connect'), { cause })
  }
}

/** Peers with certificates have no shared secret. The secret then only opens the store. */
function tlsTransport({ tls, logger }: WireOptions): TcpTransport | undefined {
  if (tls === undefined) return undefined
  const names = tls.servername === undefined ? undefined : [tls.servername]
  return new TcpTransport(resolveTcpOptions({ port: 0 }), undefined, { context: tlsContexts(tls, logger), names })
}

async function recordIn(objects: EncryptedStore, signal: AbortSignal): Promise<FleetRecord> {
  const object = await objects.read('record', signal).catch(error => {
    if (!hasCode(error, 'STORE_SECRET_WRONG')) throw error
    throw endedBy('STORE_SECRET_WRONG')
  })
  if (object === undefined) {
    // A client may have the right to read only the record.
    const isArriving = await objects.has('moved', signal).catch(() => false)
    throw new ZooKeeperError('CONNECTION_LOSS', isArriving ? ARRIVING : EMPTY)
  }
  const record = decodeRecord(object.data)
  if (record === undefined) throw new ZooKeeperError('STORE_DAMAGED', '"record" in the store is damaged')
  return record
}
