/**
 * Reads ZooKeeper's configuration file as the options of a peer.
 *
 * - An unsupported key gets a warning. An invalid value is an error.
 * - With at most one `server.N` line, the peer is standalone. With `reconfigEnabled=true` and
 *   `standaloneEnabled=false`, one line is an ensemble that can grow.
 * ZooKeeper: QuorumPeerConfig.
 */

import { type AutopilotOptions, autopilotNumbers } from '../../host/options/autopilot-options.js'
import { peerNumbers as bounds, type PeerOptions } from '../../host/options/peer-options.js'
import { ZooKeeperError } from '../../model/errors.js'
import { peerOf } from '../../model/members/server-lines.js'
import { readableByJava } from '../../model/tree/znode-data.js'
import { readClientPort } from './cfg-client-port.js'
import { checkClientSecurity, checkPeerSecurity, enforcedSchemes, skipsAcl } from './cfg-guards.js'
import type { CfgKey } from './cfg-keys.js'
import {
  addressOf,
  type CfgServer,
  listeningHost,
  MEMBER_KEYS,
  membersOf,
  readJoin,
  readServers,
} from './cfg-members.js'
import { CfgValues, given } from './cfg-values.js'
import { inFile, readProperties } from './properties.js'

/** The settings of the file. run-server.ts derives the transport and the data directory from them. */
export interface ZooCfg {
  /** Undefined for a peer that gets its id from the ensemble. */
  readonly id: number | undefined
  readonly options: Partial<PeerOptions>
  /** ':memory:', or the directory that holds `myid`. */
  readonly dataDir: string
  /** Where this peer listens for other members; undefined if it is standalone. */
  readonly quorum: { readonly host: string; readonly port: number; readonly advertise: string } | undefined
  readonly secretFile: string | undefined
  readonly insecure: boolean
  /** Whether audit events go to the log. */
  readonly audit: boolean
  readonly warnings: readonly string[]
}

export const MEMORY = ':memory:'
const DEFAULT_TICK_MS = 3000
const DATA_BYTES_MAX = 2 * 1024 * 1024
/** The only election algorithm, by its number in ZooKeeper. */
const ELECTION_ALGORITHM = 3

/**
 * @param myid content of `dataDir`/myid, if there is one
 * @param textIn content of a file that a key names: that of the members (`dynamicConfigFile`), or the JAAS file
 * @throws BAD_OPTIONS with all validation errors
 */
export function readZooCfg(
  text: string,
  myid: (dataDir: string) => string | undefined,
  textIn: (file: string) => string,
): ZooCfg {
  return new CfgReader(new CfgValues(readProperties(text))).result(myid, textIn)
}

class CfgReader {
  readonly #values: CfgValues
  /** Whether a peer that no `server.N` line names may run standalone, as in ZooKeeper. */
  #mayBeStandalone = true

  constructor(values: CfgValues) {
    this.#values = values
  }

  result(myid: (dataDir: string) => string | undefined, textIn: (file: string) => string): ZooCfg {
    const dataDir = this.#values.text('dataDir')
    if (this.#values.raw('dataDir') === undefined) this.#values.errors.push('dataDir is missing')
    const logDir = this.#values.raw('dataLogDir')
    if (logDir !== undefined && logDir !== '' && logDir !== dataDir)
      this.#values.warnings.push('dataLogDir: the log lies in dataDir')
    const servers = this.#servers(textIn)
    const id = this.#id(servers, dataDir === undefined || dataDir === MEMORY ? undefined : myid(dataDir))
    const own = servers.find(server => server.id === id)
    const reconfigEnabled = this.#values.strictFlag('reconfigEnabled')
    const standaloneEnabled = this.#values.strictFlag('standaloneEnabled') ?? true
    const standalone = servers.length < (reconfigEnabled && !standaloneEnabled ? 1 : 2)
    const join = readJoin(this.#values, servers.length > 0)
    const options = {
      ...join.options,
      ...this.#timing(standalone),
      ...(reconfigEnabled && { reconfigEnabled, standaloneEnabled }),
      ...this.#limits(),
      ...readAutopilot(this.#values),
      ...this.#permissions(),
      ...readClientPort(this.#values, own, textIn),
      ...(standalone ? {} : { members: membersOf(servers) }),
    }
    if (own === undefined && servers.length > 0 && !(standalone && this.#mayBeStandalone))
      this.#values.errors.push(`there is no server.${id}, which myid says this is`)
    if (standalone && own?.observer === true)
      this.#values.errors.push(`server.${id} is an observer, and there is no participant`)
    const type = this.#values.text('peerType')?.toLowerCase()
    if (type !== undefined && type !== 'observer' && type !== 'participant')
      this.#values.errors.push(`peerType=${type} is neither participant nor observer`)
    if (type === 'observer' && own?.observer !== true && !standalone) {
      this.#values.warnings.push(`peerType: server.${id} says participant, and counts`)
    }
    const secretFile = this.#values.text('vivarium.secretFile')
    if ((this.#values.number('electionAlg') ?? ELECTION_ALGORITHM) !== ELECTION_ALGORITHM)
      this.#values.errors.push('electionAlg is 3, or not given')
    const insecure = this.#values.strictFlag('vivarium.insecure') ?? false
    const audit = this.#values.flag('audit.enable') ?? false
    const listening = standalone ? join.own : own
    const quorum = listening && this.#quorum(listening)
    if (quorum !== undefined) checkPeerSecurity(this.#values, secretFile)
    this.#values.warnOfUnknown()
    const errors = [...new Set(this.#values.errors)]
    if (errors.length > 0) throw new ZooKeeperError('BAD_OPTIONS', errors.join('; '))
    const warnings = [...new Set(this.#values.warnings)]
    return { id: join.own ? undefined : id, options, dataDir: dataDir!, quorum, secretFile, insecure, audit, warnings }
  }

  #servers(textIn: (file: string) => string): readonly CfgServer[] {
    const file = this.#values.text('dynamicConfigFile')
    const isEnsemble = this.#values.strictFlag('standaloneEnabled') === false
    this.#mayBeStandalone = file === undefined && !isEnsemble
    // A key without a value is refused anyway, so it does not matter where the members are read.
    if (file === undefined) {
      const servers = readServers(this.#values)
      if (servers.length === 0 && isEnsemble)
        this.#values.errors.push('standaloneEnabled=false needs at least one line server.N')
      return servers
    }
    for (const prefix of MEMBER_KEYS)
      for (const [key] of this.#values.of(prefix))
        this.#values.errors.push(`${prefix}.${key} must be in ${file}, as dynamicConfigFile says`)
    const text = textIn(file)
    const values = new CfgValues(inFile(file, () => readProperties(text)))
    const servers = readServers(values)
    values.text('version')
    if (servers.length === 0) {
      const cause = text.trim() === '' ? 'the file is empty' : 'the file has no valid line server.N'
      values.errors.push(`${cause}, and dynamicConfigFile must name the members; it may have been cut off`)
    }
    this.#values.warnings.push(...values.warnings.map(warning => `${file}: ${warning}`))
    this.#values.errors.push(
      ...values.errors.map(error => `${file}: ${error}`),
      ...values.unknown.map(key => `${key} has no meaning in ${file}`),
    )
    return servers
  }

  #quorum({ host, port }: Pick<CfgServer, 'host' | 'port'>): ZooCfg['quorum'] {
    const everywhere = this.#values.strictFlag('quorumListenOnAllIPs') === true
    return { host: listeningHost(everywhere ? undefined : host), port, advertise: addressOf({ host, port }) }
  }

  #timing(standalone: boolean): Partial<PeerOptions> {
    const [init, sync] = [this.#ticks('initLimit', standalone), this.#ticks('syncLimit', standalone)]
    return given({
      tickMs: this.#positive('tickTime', bounds.tickMs) ?? DEFAULT_TICK_MS,
      initLimitTicks: init,
      syncLimitTicks: sync,
      sessionTimeoutMinMs: this.#sessionTimeout('minSessionTimeout'),
      sessionTimeoutMaxMs: this.#sessionTimeout('maxSessionTimeout'),
    })
  }

  /** Required in an ensemble, optional for a standalone peer. */
  #ticks(key: 'initLimit' | 'syncLimit', standalone: boolean): number | undefined {
    if (standalone)
      return (this.#values.number(key) ?? 0) > 0 ? this.#values.within(key, bounds[`${key}Ticks`]) : undefined
    if (this.#values.raw(key) === undefined) this.#values.errors.push(`${key} is missing`)
    return this.#positive(key, bounds[`${key}Ticks`])
  }

  /** ZooKeeper treats 0 as a missing key and refuses the file. */
  #positive(key: CfgKey, { max }: { readonly max: number }): number | undefined {
    const number = this.#values.number(key)
    if (number !== undefined && number <= 0) this.#values.errors.push(`${key}=${number} must be above 0`)
    return this.#values.within(key, { min: 1, max })
  }

  /** −1 means the default number of ticks, as in ZooKeeper. */
  #sessionTimeout(key: 'minSessionTimeout' | 'maxSessionTimeout'): number | undefined {
    return this.#values.number(key) === -1 ? undefined : this.#values.within(key, bounds.sessionTimeoutMaxMs)
  }

  #limits(): Partial<PeerOptions> {
    return given({
      ...this.#values.declared(bounds),
      extendedTypesEnabled: this.#values.flag('extendedTypesEnabled') ?? false,
      dataBytesMax: this.#dataBytesMax(),
      enforceQuota: this.#values.flag('enforceQuota'),
    })
  }

  /** The largest znode data that clients with the same `jute.maxbuffer` can read back, capped at a peer's limit. */
  #dataBytesMax(): number | undefined {
    const given = this.#values.number('jute.maxbuffer')
    if (given === undefined) return undefined
    const bytes = readableByJava(given)
    if (bytes <= DATA_BYTES_MAX) return bytes
    this.#values.warnings.push(`jute.maxbuffer: the data of a znode are ${DATA_BYTES_MAX} bytes at most`)
    return DATA_BYTES_MAX
  }

  #permissions(): Partial<PeerOptions> {
    checkClientSecurity(this.#values)
    return given({
      superDigest: this.#values.text('superDigest') ?? this.#values.text('DigestAuthenticationProvider.superDigest'),
      digestAlgorithm: hashName(this.#values.text('DigestAuthenticationProvider.digestAlg')),
      skipAcl: skipsAcl(this.#values),
      eagerAclCheck: this.#values.flag('enableEagerACLCheck'),
      enforceAuthSchemes: enforcedSchemes(this.#values),
      localSessionsEnabled: this.#values.strictFlag('localSessionsEnabled'),
      localSessionsUpgradingEnabled: this.#values.strictFlag('localSessionsUpgradingEnabled'),
      readOnlyModeEnabled: this.#values.flag('readonlymode.enabled'),
    })
  }

  #id(servers: readonly CfgServer[], myid: string | undefined): number {
    const text = this.#values.text('vivarium.myid') ?? myid?.trim()
    if (text !== undefined) {
      const id = peerOf(text)
      if (id === undefined) this.#values.errors.push(`myid must be a number from 0 to 254, not ${text}`)
      return id ?? 0
    }
    if (servers.length > 1) this.#values.errors.push('myid is missing: a file in dataDir, or vivarium.myid')
    return servers[0]?.id ?? 1
  }
}

/** Java's SHA-256 is sha256 elsewhere; SHA3-256 keeps its hyphen. */
function hashName(java: string | undefined): string | undefined {
  return java?.toLowerCase().replace(/^sha-/, 'sha')
}

/** Reads the `vivarium.autopilot…` keys as the option `autopilot`. Peer.open checks the bounds. */
function readAutopilot(values: CfgValues): Pick<PeerOptions, 'autopilot'> {
  const autopilot = given<AutopilotOptions>({
    ...values.declared(autopilotNumbers),
    voters: values.number('vivarium.autopilot.voters') as AutopilotOptions['voters'],
    leaveOnClose: values.strictFlag('vivarium.autopilot.leaveOnClose'),
  })
  if (values.strictFlag('vivarium.autopilot')) return { autopilot }
  for (const name of Object.keys(autopilot))
    values.warnings.push(`vivarium.autopilot.${name} has no effect without vivarium.autopilot=true`)
  return {}
}
