/**
 * Runs a program for as long as a lease is held.
 * - The program leads a process group, and signals go to the group: the children of a script end with the script.
 * - When the lease is lost, the group gets SIGTERM, and SIGKILL after the grace period. In a partition the default
 *   period ends with the lease, before the next holder begins.
 * - If this process dies, even by SIGKILL, a guard process kills the group.
 */
import { spawn } from 'node:child_process'
import { setTimeout as delay } from 'node:timers/promises'
import { isatty } from 'node:tty'
import type { Client } from '../../../client/client.js'
import { type ClientInternals, internalsOf } from '../../../client/session/client-internals.js'
import { ZooKeeperError } from '../../../model/errors.js'
import type { Lease } from '../../../recipes/lease/lease.js'
import type { Call } from '../../command.js'
import { LEASE_LOST } from '../../exit-codes.js'
import { report } from '../../run.js'
import { startProgram } from './child-program.js'

const POLL_MS = 20
const IS_POSIX = process.platform !== 'win32'
/** Forwarded in addition to the signals of stop-signal.ts. */
const FORWARDED = IS_POSIX ? (['SIGQUIT', 'SIGUSR1', 'SIGUSR2', 'SIGWINCH'] as const) : []
const FROM_TERMINAL = ['SIGINT', 'SIGQUIT', 'SIGWINCH']

export const programFlags = {
  grace: {
    value: 'MS',
    range: [0, 3_600_000],
    help: 'from SIGTERM to SIGKILL when the lease is lost (a tenth of the session timeout)',
  },
  foreground: { help: 'lets COMMAND use /dev/tty, as for a password; its children then get no signals' },
} as const

interface ProgramEnd {
  readonly exitCode: number
  readonly isLost: boolean
  /** SIGINT or SIGTERM was forwarded. */
  readonly wasStopped: boolean
}

export async function runWithLease(call: Call<typeof programFlags>, zk: Client, lease: Lease): Promise<ProgramEnd> {
  call.signal.throwIfAborted()
  const aheadMsMax = zk.session.timeoutMs / 10
  const { grace = aheadMsMax, foreground = !IS_POSIX } = call.flags
  const ending = warningOf(lease, internalsOf(zk), Math.min(grace, aheadMsMax))
  const reportLoss = (): void => report(ending.reason, call.out)
  if (ending.aborted) {
    reportLoss()
    return { exitCode: LEASE_LOST, isLost: true, wasStopped: false }
  }
  let target: number | undefined
  let wasStopped = false
  let killing: Promise<void> | undefined
  const stop = (): void => {
    send(target, 'SIGTERM')
    killing = killAfter(grace, target)
    reportLoss()
  }
  // The handlers and the guard come first: a signal may arrive as soon as the program runs.
  const unlisten = onSignals(call, signal => {
    wasStopped ||= signal === 'SIGINT' || signal === 'SIGTERM'
    const hasItAlready = foreground && isatty(0) && FROM_TERMINAL.includes(signal)
    if (!hasItAlready) send(target, signal)
  })
  const guard = IS_POSIX ? startGuard(call) : undefined
  try {
    const env = { ...call.env, VIVARIUM_FENCE: `${lease.fence}`, VIVARIUM_LEASE: lease.path }
    const { child, exitCode } = startProgram(call, { stdio: 'inherit', detached: !foreground, env })
    if (child?.pid === undefined) return { exitCode: await exitCode, isLost: false, wasStopped }
    target = foreground ? child.pid : -child.pid
    guard?.write(`${target}\n`)
    ending.addEventListener('abort', stop)
    const own = await exitCode
    const isLost = lease.signal.aborted || ending.aborted
    // A shell exits on the signal, while its children may still be cleaning up.
    if (isLost || wasStopped) await (killing ?? killAfter(grace, target))
    return { exitCode: isLost ? LEASE_LOST : own, isLost, wasStopped }
  } finally {
    ending.removeEventListener('abort', stop)
    guard?.end(target === undefined ? '' : '\n')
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

/** The guard reads its target, then a line that dismisses it. If the pipe closes first, this process has died. */
function startGuard({ out }: Pick<Call, 'out'>): NodeJS.WritableStream {
  const script = 'read target && { read dismissed || kill -s KILL -- "$target"; }'
  const guard = spawn('/bin/sh', ['-c', script], { stdio: ['pipe', 'ignore', 'ignore'], detached: true })
  guard.on('error', ({ message }) => out.warn(`the command would outlive a SIGKILL of this process: ${message}`))
  // A guard that has ended needs no dismissal.
  return guard.stdin.on('error', () => undefined)
}

/** Resolves when the target has ended, or was killed. */
async function killAfter(graceMs: number, target: number | undefined): Promise<void> {
  const deadline = performance.now() + graceMs
  while (send(target, 0)) {
    if (performance.now() >= deadline) return void send(target, 'SIGKILL')
    await delay(Math.max(0, Math.min(POLL_MS, deadline - performance.now())))
  }
}

/** False if the target no longer exists or may not be signalled. */
function send(target: number | undefined, signal: NodeJS.Signals | 0): boolean {
  try {
    return target !== undefined && process.kill(target, signal)
  } catch {
    return false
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
