/**
 * Runs a program for as long as a lease is held.
 * - When the program ends, the processes that it has left are stopped before the lease is released.
 * - When the lease is lost, all get SIGTERM, and SIGKILL after the grace period. In a partition the default period
 *   ends with the lease, before the next holder begins.
 * - If this process dies, even by SIGKILL, a guard process kills them.
 */
import { isatty } from 'node:tty'
import type { Client } from '../../../client/client.ts'
import { type ClientInternals, internalsOf } from '../../../client/session/client-internals.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import type { Lease } from '../../../recipes/lease/lease.ts'
import type { Call } from '../../command.ts'
import { LEASE_LOST } from '../../exit-codes.ts'
import { report } from '../../run.ts'
import { startProgram } from './child-program.ts'
import { ProgramProcesses, send, startGuard } from './program-processes.ts'

/** The time in which processes may end by themselves after the program, as the `tee` of `exec > >(tee log)` does. */
const SELF_END_MS = 1000
const IS_POSIX = process.platform !== 'win32'
/** Forwarded in addition to the signals of stop-signal.ts. */
const FORWARDED = IS_POSIX ? (['SIGQUIT', 'SIGUSR1', 'SIGUSR2', 'SIGWINCH'] as const) : []
const FROM_TERMINAL = ['SIGINT', 'SIGQUIT', 'SIGWINCH']

export const programFlags = {
  grace: {
    value: 'MS',
    range: [0, 3_600_000],
    help: 'from SIGTERM to SIGKILL when processes are stopped (a tenth of the session timeout)',
  },
  foreground: { help: 'lets COMMAND use /dev/tty, as for a password; signals are then not passed on to its children' },
} as const

interface ProgramEnd {
  readonly exitCode: number
  readonly isLost: boolean
  /** SIGINT or SIGTERM was forwarded. */
  readonly wasStopped: boolean
}

export async function runWithLease(call: Call<typeof programFlags>, zk: Client, lease: Lease): Promise<ProgramEnd> {
  const { out } = call
  call.signal.throwIfAborted()
  const aheadMsMax = zk.session.timeoutMs / 10
  const { grace = aheadMsMax, foreground = !IS_POSIX } = call.flags
  const ending = warningOf(lease, internalsOf(zk), Math.min(grace, aheadMsMax))
  const reportLoss = (): void => report(ending.reason, out)
  if (ending.aborted) {
    reportLoss()
    return { exitCode: LEASE_LOST, isLost: true, wasStopped: false }
  }
  const variable = foreground ? `VIVARIUM_LEASE=${lease.path}` : ''
  let processes: ProgramProcesses | undefined
  let wasStopped = false
  let stopping: Promise<void> | undefined
  const stop = (): void => {
    stopping = processes?.stop(grace)
    reportLoss()
  }
  // The handlers and the guard come first: a signal may arrive as soon as the program runs.
  const unlisten = onSignals(call, signal => {
    wasStopped ||= signal === 'SIGINT' || signal === 'SIGTERM'
    const hasItAlready = foreground && isatty(0) && FROM_TERMINAL.includes(signal)
    if (!hasItAlready) processes?.signal(signal)
  })
  const guard = IS_POSIX
    ? startGuard(variable, ({ message }) => out.warn(`the command would outlive a SIGKILL of this process: ${message}`))
    : undefined
  try {
    const env = { ...call.env, VIVARIUM_FENCE: `${lease.fence}`, VIVARIUM_LEASE: lease.path }
    const { child, exitCode } = startProgram(call, { stdio: 'inherit', detached: !foreground, env })
    if (child === undefined) return { exitCode: await exitCode, isLost: false, wasStopped }
    processes = new ProgramProcesses(child, variable)
    guard?.write(processes.guardLine)
    ending.addEventListener('abort', stop)
    const own = await exitCode
    ending.removeEventListener('abort', stop)
    const isLost = lease.signal.aborted || ending.aborted
    if (stopping !== undefined) await stopping
    else if (!(await processes.endWithin(Math.min(grace, SELF_END_MS), ending))) {
      out.warn('the command has left processes running; they are stopped. Start a daemon with setsid')
      await processes.stop(grace)
    }
    return { exitCode: isLost ? LEASE_LOST : own, isLost, wasStopped }
  } finally {
    // A listing can miss a process that has just forked. A signal to the group cannot.
    processes?.signal('SIGKILL')
    guard?.end(processes === undefined ? '' : '\n')
    unlisten()
  }
}

function onSignals(call: Pick<Call, 'divertSignals'>, pass: (signal: NodeJS.Signals) => void): () => void {
  const undivert = call.divertSignals(pass)
  // Ctrl-Z would stop the heartbeats, so resume the whole job. With --foreground the job includes the program.
  const resume = (): boolean => send(0, 'SIGCONT')
  process.on('SIGTSTP', resume)
  for (const signal of FORWARDED) process.on(signal, pass)
  return () => {
    undivert()
    process.off('SIGTSTP', resume)
    for (const signal of FORWARDED) process.off(signal, pass)
  }
}

/**
 * Aborts with LEASE_LOST when the lease is lost, or has only `aheadMs` left. An expiring lease itself aborts only
 * just before the next holder may start, and a program needs time to stop. The timer ends with the lease.
 */
export function warningOf(
  { path, signal }: Pick<Lease, 'path' | 'signal'>,
  { clock, session }: Pick<ClientInternals, 'clock' | 'session'>,
  aheadMs: number,
): AbortSignal {
  if (signal.aborted || session === undefined) return signal
  const warning = new AbortController()
  let cancel: (() => void) | undefined
  const check = (): void => {
    const leftMs = session.heldUntil - aheadMs - clock.now()
    if (leftMs > 0) cancel = clock.schedule(leftMs, check)
    else warning.abort(new ZooKeeperError('LEASE_LOST', `${path}: the ensemble has not answered in time`, { path }))
  }
  check()
  signal.addEventListener('abort', () => {
    cancel?.()
    warning.abort(signal.reason)
  })
  return warning.signal
}
