/** The options with which `start` opens its peer: those of the variables, of the program, and of PM2's instances. */

import { dirname, join } from 'node:path'
import { formatTcpAddress, parseTcpAddress } from '../../transports/tcp/tcp-address.ts'
import { joinChecks } from '../host/options/join-options.ts'
import type { PeerOptions } from '../host/options/peer-options.ts'
import { defined } from '../platform/option-checks.ts'
import { whyUnreadable } from '../platform/secret-files.ts'
import { productionSign, refuseIfAlone } from './alone.ts'
import type { BackendDependencies } from './backend.ts'
import { refuseStoreOnNoVolume } from './container/store-volume.ts'
import { folderVariables } from './folder/default-folder.ts'
import { historyOf } from './history-variable.ts'
import type { LocalSockets } from './local-sockets.ts'
import { reachableHost } from './own-name.ts'
import { chosenAddress, type MovableAddress, movableAddress } from './own-network.ts'
import { LOOPBACK, loneOptions, memberOptions } from './peer-variables.ts'
import type { Instances } from './pm2.ts'
import { sampleSecret } from './secret-variables.ts'
import { MEMORY, Variables } from './variables.ts'

export interface OwnOptions {
  /** Each call makes a new transport, because `Peer.open` takes one only once. */
  make(): PeerOptions
  /** Set for a member: the address or name at which the others reach it, without a port. */
  readonly address?: string | undefined
  /** Set if the member has chosen that address itself. `make` uses the current one. */
  readonly movable?: MovableAddress | undefined
  /** Set for a member under PM2 that has a directory. */
  readonly instances?: Instances | undefined
}

/** @throws BAD_OPTIONS */
export async function ownOptions(
  dependencies: BackendDependencies,
  sockets: LocalSockets,
  isUnderPm2: boolean,
): Promise<OwnOptions> {
  const { variables, env, peer: given = {}, logger, guarded, signal, openPeer } = dependencies
  const historyKept = historyOf(variables, given.historyKept, guarded)
  const common = { ...defined({ ...given, historyKept, service: dependencies.client.service }), logger, signal }
  if (variables.mode === 'lone') {
    const options = loneOptions(variables)
    refuseIfAlone(variables, env, dependencies.whyAlone)
    variables.throwIfRefused()
    if (variables.usesFolder) return inDefaultFolder(variables, { ...options, ...common })
    return { make: () => ({ ...options, ...common }) }
  }
  const chosen = await chosenAddress(variables, guarded)
  const listened = chosen === undefined ? await reachableHost(variables, guarded) : undefined
  const member = memberOptions(variables, undefined, { address: chosen, host: listened, isUnderPm2 })
  const unreadable = member.tcp.secretFile && whyUnreadable(member.tcp.secretFile)
  if (unreadable) variables.refuse(`VIVARIUM_SECRET_FILE ${unreadable}`)
  const address = parseTcpAddress(member.tcp.advertise ?? '')?.host ?? member.tcp.host!
  const sign = productionSign(variables, env)
  refuseStoreOnNoVolume(variables, sign, address)
  variables.throwIfRefused()
  const tcp = (await import('../../transports/tcp/tcp-transport.ts')).tcpFactory()
  const options = {
    ...member.peer,
    ...common,
    ...(!dependencies.bootstrap && { bootstrap: undefined }),
    whyNotNew: sampleSecret(member.tcp, sign),
  }
  // Without seeds, the store knows the instances.
  if (!isUnderPm2 || sockets.instance === undefined || options.join === undefined) {
    const movable = movableAddress(address, variables)
    const make = (): PeerOptions => {
      const now = movable ? memberOptions(variables, undefined, { address: movable.current, isUnderPm2 }) : member
      return { ...options, ...defined({ clientPort: now.peer.clientPort }), ...common, transport: tcp(now.tcp) }
    }
    return { address, movable, make }
  }

  const { host, port } = parseTcpAddress(member.tcp.advertise!)!
  const firstPort = port - sockets.instance
  const addressOf = (instance: number) => formatTcpAddress(host, firstPort + instance)
  // After `pm2 scale`, none of the instances in `VIVARIUM_JOIN` may be left.
  const seeds = async () => {
    const running = (await sockets.running()).flatMap(({ instance }) =>
      instance === undefined ? [] : addressOf(instance),
    )
    return [...new Set([...(options.join as readonly string[]), ...running])]
  }
  const dataDir = dirname(options.dataDir!)
  const open: Instances['open'] = (instance, signal) => {
    const { clientPort, enforceAuthSchemes, bootstrap, recover, ...shared } = options
    const transport = tcp({ ...member.tcp, port: firstPort + instance, advertise: addressOf(instance) })
    const own = { dataDir: join(dataDir, String(instance)), transport, join: seeds, signal }
    return openPeer({ ...shared, ...own }, () => undefined)
  }
  return {
    address,
    make: () => ({ ...options, join: seeds, transport: tcp(member.tcp) }),
    instances: options.dataDir === MEMORY ? undefined : { dataDir, host, firstPort, open },
  }
}

/** Makes a member of the lone peer. Its other options stay, and so does all that `start` does for a lone peer. */
async function inDefaultFolder(variables: Variables, { id: _, ...lone }: PeerOptions): Promise<OwnOptions> {
  const { prepareFolder } = await import('./folder/prepare-folder.ts')
  const VIVARIUM_RECOVER = variables.text('VIVARIUM_RECOVER', joinChecks.recover)
  variables.throwIfRefused()
  await prepareFolder(variables)
  const member = memberOptions(
    new Variables({ ...folderVariables(variables), VIVARIUM_ADDRESS: LOOPBACK, VIVARIUM_RECOVER }),
  )
  const { tcp } = await import('../../transports/tcp/tcp-transport.ts')
  const options = { ...member.peer, ...lone, isDefaultFolder: true }
  return { address: LOOPBACK, make: () => ({ ...options, transport: tcp(member.tcp) }) }
}
