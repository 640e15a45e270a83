/**
 * What a peer needs under PM2. lib/God/Reload.js and `scale` in lib/API.js of PM2 have the order of its steps.
 *
 * - A reload in cluster mode starts the new process first, with the number of the old one. It stops the old one when
 *   the new one listens or says "ready", or else after `listen_timeout`.
 * - `pm2 scale` removes the instances with the lowest numbers, by the same signal as a restart.
 */
import { join } from 'node:path'
import { parseTcpAddress } from '../../transports/tcp/tcp-address.ts'
import { type PeerOptions, resolvePeerOptions } from '../host/options/peer-options.ts'
import type { OpenedPeer } from '../host/peer.ts'
import { recentStatus } from '../host/status/peer-inspection.ts'
import type { StatusReport } from '../host/status/status-report.ts'
import { hasCode, ZooKeeperError } from '../model/errors.ts'
import { blockingCause, type HealthCause } from '../model/health-causes.ts'
import { PM2_STEP_MS, PM2_WITHOUT_QUORUM_MS } from '../model/timing.ts'
import { systemClock } from '../platform/clock.ts'
import { guardLogger, type Logger } from '../platform/logger.ts'
import { NEVER_ABORTS, pause, within } from '../platform/waits.ts'
import { hasContent } from './files.ts'
import type { Environment } from './variables.ts'

/** PM2's defaults. */
const [LISTEN_TIMEOUT_MS, KILL_TIMEOUT_MS] = [3000, 1600]
const RETRY_MS = 50
const CHECK_MS = 500

export interface Pm2 {
  /** PM2 has run this instance before. */
  readonly isRestart: boolean
  /** How long another process may rightly keep the directory or the port of this instance. */
  readonly takeoverMs: number
  /** The pause between the starts of two instances. */
  readonly startGapMs: number
}

/** Undefined outside PM2, which puts its settings into the environment. */
export function pm2Of(env: Environment): Pm2 | undefined {
  const { pm_id, restart_time, wait_ready, PM2_GRACEFUL_LISTEN_TIMEOUT, PM2_KILL_TIMEOUT } = env
  const { listen_timeout = PM2_GRACEFUL_LISTEN_TIMEOUT, kill_timeout = PM2_KILL_TIMEOUT } = env
  if (pm_id === undefined) return undefined
  const [listenMs, killMs] = [Number(listen_timeout) || LISTEN_TIMEOUT_MS, Number(kill_timeout) || KILL_TIMEOUT_MS]
  return {
    isRestart: Number(restart_time) > 0,
    // With `wait_ready`, PM2 5 waits for `listen_timeout` twice.
    takeoverMs: 2 * listenMs + killMs + 3 * PM2_STEP_MS,
    startGapMs: wait_ready === 'true' ? listenMs : 0,
  }
}

interface Takeover {
  /** Gets the first refusal. */
  waiting(refusal: ZooKeeperError): void
  /** True while the former process has not begun to stop. No attempt is made then, because each starts a thread. */
  formerRuns(): Promise<boolean>
}

/** Repeats `open` while another process has the directory or the port. */
export async function takeOver<T>(
  open: () => Promise<T>,
  limitMs: number,
  signal: AbortSignal,
  { waiting, formerRuns }: Takeover,
): Promise<T> {
  const clock = systemClock()
  const deadline = clock.now() + limitMs
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await open()
    } catch (error) {
      if (!(hasCode(error, 'DATA_DIR_LOCKED') || hasCode(error, 'PORT_IN_USE')) || clock.now() >= deadline) throw error
      if (isFirst) waiting(error as ZooKeeperError)
      do {
        await pause(clock, RETRY_MS, signal)
        signal.throwIfAborted()
      } while (clock.now() < deadline && (await formerRuns()))
    }
  }
}

/**
 * Lets `Peer.open` wait until the former process of a reload has released the directory, which it does after its ports.
 * Unlike `takeOver` it repeats no attempt, because a failed one closes the application's transport.
 */
export async function awaitDirectory(
  options: PeerOptions,
  isHeld: (dataDir: string) => Promise<boolean>,
  waiting: (cause: HealthCause | undefined) => void,
  pm2 = pm2Of(process.env),
  clock = systemClock(),
): Promise<void> {
  const { dataDir, signal = NEVER_ABORTS } = options
  if (pm2 === undefined || dataDir === undefined || !(await isHeld(dataDir))) return
  const cause = blockingCause('not-running', `waiting for PM2 to stop the former process, which has ${dataDir} open`)
  guardLogger(resolvePeerOptions(options).logger, {}, () => undefined).info(cause.message)
  waiting(cause)
  const deadline = clock.now() + pm2.takeoverMs
  do {
    await pause(clock, RETRY_MS, signal)
    if (signal.aborted)
      throw new ZooKeeperError('ABORTED', 'Peer.open: aborted by its signal', { cause: signal.reason })
  } while (clock.now() < deadline && (await isHeld(dataDir)))
  waiting(undefined)
}

/** The members of one machine: instance N has the directory N, and the first port plus N. */
export interface Instances {
  readonly dataDir: string
  readonly host: string
  readonly firstPort: number
  /** Opens the peer of another instance in this process. */
  open(instance: number, signal: AbortSignal): Promise<OpenedPeer>
}

/**
 * Runs until the signal aborts. While the quorum is missing, it opens the members of this machine that no process runs,
 * and lets them leave. Their votes go to the running instances, and an instance that returns joins again.
 */
export async function keepQuorum(
  peer: OpenedPeer,
  instances: Instances,
  { startGapMs }: Pm2,
  logger: Pick<Logger, 'warn' | 'debug'>,
  signal: AbortSignal,
): Promise<void> {
  const clock = systemClock()
  for (let dueAt = clock.now() + startGapMs + PM2_WITHOUT_QUORUM_MS; ;) {
    await pause(clock, CHECK_MS, signal)
    if (signal.aborted) return
    const { serving } = recentStatus(peer)
    if (!serving && clock.now() < dueAt) continue
    if (!serving) await Promise.all(stopped(recentStatus(peer), instances).map(removeStopped))
    dueAt = clock.now() + PM2_WITHOUT_QUORUM_MS
  }

  async function removeStopped(instance: number): Promise<void> {
    try {
      const other = await within(clock, PM2_STEP_MS, signal, limit => instances.open(instance, limit))
      try {
        await within(clock, PM2_STEP_MS, signal, async limit => {
          while (!mayTakeVote(recentStatus(peer), recentStatus(other))) {
            await pause(clock, RETRY_MS, limit)
            limit.throwIfAborted()
          }
        })
        logger.warn(`instance ${instance} of PM2 does not run, and the quorum needs it, so its member leaves`)
        await other.leave({ timeout: PM2_STEP_MS })
      } finally {
        await other.close()
      }
    } catch (error) {
      // Its process may have started meanwhile. Health reports the missing quorum, and the next round tries again.
      logger.debug(`the member of instance ${instance} has not left`, { error })
    }
  }
}

/** A peer that was removed while it was down serves before it is listed again. */
function mayTakeVote(own: StatusReport, other: StatusReport): boolean {
  return own.serving && other.serving && other.members.some(({ id }) => id === own.id)
}

/** Only listed members count, so the directories of a former ensemble stay closed. */
function stopped(status: StatusReport, { dataDir, host, firstPort }: Instances): number[] {
  const unlinked = status.members.flatMap(({ address, connected }) =>
    connected ? [] : (parseTcpAddress(address) ?? []),
  )
  const numbers = unlinked.filter(address => address.host === host).map(({ port }) => port - firstPort)
  return [...new Set(numbers)].filter(number => hasContent(join(dataDir, String(number), 'identity')))
}
