/**
 * `vivarium serve FILE`: a peer in the foreground, from a ZooKeeper configuration file.
 *
 * - The command ends when the peer ends. A signal closes the peer gracefully.
 * - The data is stored in `<dataDir>/vivarium`, beside `myid`. ZooKeeper's own files there are not touched.
 */
import { existsSync, mkdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fromEvent, takeUntil } from 'rxjs'
import { tcp } from '../../../../transports/tcp/index.js'
import { except } from '../../../client/session/reply-error.js'
import type { AuditListener } from '../../../host/clients/audit.js'
import { type PeerOptions, resolvePeerOptions } from '../../../host/options/peer-options.js'
import { reasonIn, ZooKeeperError } from '../../../model/errors.js'
import { Peer } from '../../../peer.js'
import { consoleLogger, type Logger } from '../../../platform/logger.js'
import { hostAndPort } from '../../../zookeeper/server/listening.js'
import { contentsOf, settingsOf } from '../../../zookeeper/server/tls/tls-settings.js'
import { NO_TLS } from '../../zoo-cfg/cfg-tls.js'
import { cfgText, inFile } from '../../zoo-cfg/properties.js'
import { MEMORY, readZooCfg, type ZooCfg } from '../../zoo-cfg/zoo-cfg.js'
import { raiseHeapGrowth } from './heap-growth.js'
import { foldersOfZooKeeper, warnOfMissingImport } from './missing-import.js'

interface ServeOptions {
  readonly say: (line: string) => void
  readonly logger?: Logger
  /** The option `recover` of the peer. */
  readonly recover?: string | undefined
  /** Closes the peer. */
  readonly signal: AbortSignal
}

/** Resolves when the peer has closed. Rejects if it cannot start, or has failed. */
export async function serve(
  file: string,
  { say, logger = consoleLogger(), recover, signal }: ServeOptions,
): Promise<void> {
  const cfg = inFile(file, () => readZooCfg(textIn(file), myidIn, textIn))
  for (const warning of cfg.warnings) logger.warn(`${file}: ${warning}`)
  const audited = cfg.audit ? { audit: auditTo(logger), auditWrites: true } : {}
  const options = await withUsableTls({ ...optionsOf(cfg), ...audited, logger, recover, signal }, logger)
  const folders = await foldersOfZooKeeper(cfg)
  // The signal may abort while the peer waits to join.
  const peer = await except('ABORTED', Peer.open(options))
  if (peer === undefined) return
  try {
    raiseHeapGrowth()
    say(described(peer, cfg))
    warnOfMissingImport(peer, cfg, folders, message => logger.warn(message))
    await ended(peer, signal)
  } finally {
    await peer.close()
  }
}

/** Drops TLS if the stores are unusable, so that the plaintext port still serves, as in cfg-tls.ts. */
async function withUsableTls(options: PeerOptions, logger: Logger): Promise<PeerOptions> {
  if (typeof options.clientPort !== 'object') return options
  const { tls, ...plain } = options.clientPort
  if (tls === undefined || plain.port === undefined) return options
  const resolved = resolvePeerOptions(options).clientPort!.tls!
  try {
    settingsOf(resolved, await contentsOf(resolved))
    return options
  } catch (error) {
    logger.error(`${NO_TLS}: ${reasonIn(error)}`)
    return { ...options, clientPort: plain }
  }
}

function myidIn(dataDir: string): string | undefined {
  const path = join(dataDir, 'myid')
  return existsSync(path) ? textIn(path) : undefined
}

function optionsOf(cfg: ZooCfg): PeerOptions {
  const { id, options, dataDir, quorum, secretFile, requireEncryption, insecure } = cfg
  const security = { ...(secretFile !== undefined && { secretFile }), requireEncryption, insecure }
  const transport = quorum === undefined ? {} : { transport: tcp({ ...quorum, ...security }) }
  return {
    ...options,
    ...transport,
    ...(id !== undefined && { id }),
    dataDir: dataDir === MEMORY ? MEMORY : dataDirOf(dataDir),
  }
}

/** Logs each audit event as one line, with printable values. */
function auditTo(logger: Logger): AuditListener {
  return ({ session, identities, zxid, time: _, ...event }) => {
    const user = identities.map(({ scheme, user }) => `${scheme}:${user}`).join(',')
    logger.info('audit', { ...event, session: hexOf(session), user, zxid: hexOf(zxid) })
  }
}

function hexOf(number: bigint | undefined): string | undefined {
  return number === undefined ? undefined : `0x${number.toString(16)}`
}

function dataDirOf(dataDir: string): string {
  mkdirSync(dataDir, { recursive: true })
  return join(resolve(dataDir), 'vivarium')
}

function described(peer: Peer, { quorum, options }: ZooCfg): string {
  const { clientPort, secureClientPort } = peer
  const path = typeof options.clientPort === 'object' ? options.clientPort.path : undefined
  const addresses = [
    clientPort && `clients at ${hostAndPort(clientPort)}`,
    secureClientPort && `TLS clients at ${hostAndPort(secureClientPort)}`,
    path && `local clients at unix:${path}`,
  ]
  const clients = addresses.filter(address => address !== undefined).join(', ') || 'no client port'
  const others = quorum === undefined ? 'standalone' : `peers at ${hostAndPort(quorum)}`
  return `peer ${peer.id}: ${clients}, ${others}`
}

/** Resolves when the peer has ended or `signal` aborts. Rejects with the error of a failed peer. */
async function ended(peer: Peer, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return
  await peer.status$.pipe(takeUntil(fromEvent(signal, 'abort'))).forEach(() => {})
  if (!signal.aborted && peer.status.error !== undefined) throw peer.status.error
}

function textIn(file: string): string {
  return cfgText(bytesOf(file))
}

function bytesOf(file: string): Buffer {
  try {
    return readFileSync(file)
  } catch (error) {
    throw new ZooKeeperError('BAD_OPTIONS', `${file} cannot be read: ${(error as Error).message}`, { cause: error })
  }
}
