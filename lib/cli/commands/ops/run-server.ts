/**
 * `vivarium serve FILE`: a peer in the foreground, from a ZooKeeper configuration file.
 *
 * - The command ends when the peer ends. A signal closes the peer gracefully.
 * - The data is stored in `<dataDir>/vivarium`, beside `myid`. ZooKeeper's own files there are not touched.
 */
import { existsSync, mkdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fromEvent, takeUntil } from 'rxjs'
import { tcp } from '../../../../transports/tcp/index.ts'
import { isLoopback } from '../../../../transports/tcp/tcp-address.ts'
import { except } from '../../../client/session/reply-error.ts'
import type { AuditListener } from '../../../host/clients/audit.ts'
import type { PeerOptions } from '../../../host/options/peer-options.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import { Peer } from '../../../peer.ts'
import { consoleLogger, type Logger } from '../../../platform/logger.ts'
import type { Transport } from '../../../platform/transport/transport.ts'
import { hostAndPort } from '../../../zookeeper/server/listening.ts'
import { cfgText, inFile } from '../../zoo-cfg/properties.ts'
import { MEMORY, readZooCfg, type ZooCfg } from '../../zoo-cfg/zoo-cfg.ts'
import { raiseHeapGrowth } from './heap-growth.ts'
import { requireImport } from './missing-import.ts'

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
  const transport = transportOf(cfg)
  const migrating = await requireImport(cfg, transport, { say, signal })
  if (signal.aborted) return
  const options = {
    ...optionsOf(cfg),
    ...migrating,
    ...audited,
    ...(recover && { recover }),
    transport,
    logger,
    signal,
  }
  // The signal may abort while the peer waits to join.
  const peer = await except('ABORTED', Peer.open(options))
  if (peer === undefined) return
  try {
    raiseHeapGrowth()
    say(described(peer, cfg))
    await ended(peer, signal)
  } finally {
    await peer.close()
  }
}

function myidIn(dataDir: string): string | undefined {
  const path = join(dataDir, 'myid')
  return existsSync(path) ? textIn(path) : undefined
}

function transportOf({ quorum, secretFile, requireEncryption, insecure }: ZooCfg): Transport | undefined {
  if (quorum !== undefined && !isLoopback(quorum.host) && secretFile === undefined && !insecure)
    throw new ZooKeeperError(
      'BAD_OPTIONS',
      `any program that reaches ${quorum.host} could act as a member. Add the line vivarium.secretFile=FILE, with a ` +
        'file from "openssl rand -base64 32", or vivarium.insecure=true if the network is trusted',
    )
  return quorum && tcp({ ...quorum, secretFile, requireEncryption, insecure })
}

function optionsOf({ id, options, dataDir }: ZooCfg): PeerOptions {
  return {
    ...options,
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
