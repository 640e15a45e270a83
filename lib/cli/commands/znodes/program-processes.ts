/**
 * Signals a program and the processes that it has started, also after the program itself has ended.
 * - A program normally leads a session and a process group. The group is signalled on every POSIX system.
 * - On Linux, /proc also shows the other groups of that session, such as those of `timeout` and `set -m`.
 * - A program in the foreground shares the session of this process. Its processes are known by an inherited variable.
 * - Windows has no signals. Each one ends the program and its descendants at once, by `taskkill`.
 * - A process that starts its own session, as a daemon does, is left alone.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { accessSync, constants, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { attempt } from '../../../start/files.ts'

const POLL_MS = 20
const SHELL = '/bin/sh'

export class ProgramProcesses {
  readonly #child: ChildProcess
  /** For `kill`: the group of the program, or the program alone if it is in the foreground. */
  readonly #target: number
  /** Undefined without /proc. */
  readonly #session: number | undefined
  readonly #variable: string

  /** @param variable `NAME=VALUE` in the environment of a program in the foreground; empty for any other program */
  constructor(child: ChildProcess, variable: string) {
    const own = statusOf('self')
    this.#child = child
    this.#variable = variable
    this.#target = variable === '' ? -child.pid! : child.pid!
    // A /proc of another PID namespace has other numbers.
    if (own?.pid === process.pid) this.#session = variable === '' ? child.pid : own.session
  }

  /** The line that tells a guard which processes to kill. */
  get guardLine(): string {
    return `${this.#target} ${this.#session ?? 'none'}\n`
  }

  /** Signals the group, or the program alone in the foreground. False if there is no such process. */
  signal(signal: NodeJS.Signals | 0): boolean {
    const hasEnded = (this.#child.exitCode ?? this.#child.signalCode) !== null
    // The id of an ended program may already belong to another process.
    if (hasEnded && this.#target > 0) return false
    if (process.platform === 'win32' && signal !== 0) endDescendants(this.#target)
    return send(this.#target, signal)
  }

  /** Sends SIGTERM to all, and SIGKILL to those that are left after `graceMs`. */
  async stop(graceMs: number): Promise<void> {
    const deadline = performance.now() + graceMs
    this.signal('SIGTERM')
    for (const { pid, group } of this.#list()) if (pid !== this.#target && group !== -this.#target) send(pid, 'SIGTERM')
    if (await this.endWithin(deadline - performance.now())) return
    this.signal('SIGKILL')
    // A process may fork between the listing and its signal.
    const seen = new Set<number>()
    for (let hasKilled = true; hasKilled;) {
      const found = this.#list().filter(({ pid }) => !seen.has(pid))
      for (const { pid } of found) seen.add(pid)
      hasKilled = found.filter(({ pid }) => send(pid, 'SIGKILL')).length > 0
    }
  }

  /** Resolves with true when all have ended, and with false after `ms` or when `signal` aborts. */
  async endWithin(ms: number, signal?: AbortSignal): Promise<boolean> {
    const deadline = performance.now() + ms
    let known: readonly ProcessStatus[] = []
    for (;;) {
      // A listing reads a file for every process of the machine, so it is not repeated while a known one runs.
      if (!known.some(({ pid }) => statusOf(pid) !== undefined)) known = this.#list()
      // Unlike the listing, `kill` also finds zombies.
      const runsUnlisted = (this.#session === undefined || this.#target > 0) && this.signal(0)
      if (known.length === 0 && !runsUnlisted) return true
      const leftMs = deadline - performance.now()
      if (leftMs <= 0 || signal?.aborted) return false
      await delay(Math.min(POLL_MS, leftMs))
    }
  }

  #list(): ProcessStatus[] {
    if (this.#session === undefined) return []
    return readdirSync('/proc')
      .flatMap(name => (/^\d+$/.test(name) && statusOf(name)) || [])
      .filter(({ session }) => session === this.#session)
      .filter(({ pid }) => this.#variable === '' || procFile(pid, 'environ').includes(this.#variable))
  }
}

/** Reads `guardLine`, then a line that dismisses it. If the pipe closes first, it kills what `#list` would find. */
const GUARD = `variable=$1
read target session || exit
read dismissed && exit
kill -s KILL -- "$target"
for folder in /proc/[0-9]*; do
  read -r stat < "$folder/stat" || continue
  set -- \${stat##*) }
  [ "$4" = "$session" ] || continue
  if [ -z "$variable" ] || grep -qF -e "$variable" "$folder/environ"; then kill -s KILL "\${folder#/proc/}"; fi
done`

/** `GUARD` for an image without a shell. A shell is preferred, because Node.js takes far more memory. */
const NODE_GUARD = `const { readdirSync, readFileSync } = require('node:fs')
const attempt = act => { try { return act() } catch {} }
const kill = pid => attempt(() => process.kill(Number(pid), 'SIGKILL'))
const read = (pid, name) => attempt(() => readFileSync('/proc/' + pid + '/' + name, 'utf8')) ?? ''
let input = ''
process.stdin.on('data', text => { input += text }).on('close', () => {
  const lines = input.split('\\n').slice(0, -1)
  if (lines.length !== 1) return
  const [target, session] = lines[0].split(' ')
  kill(target)
  for (const pid of readdirSync('/proc').filter(Number)) {
    const isInSession = read(pid, 'stat').split(') ').at(-1).split(' ')[3] === session
    if (isInSession && read(pid, 'environ').includes(process.argv[1])) kill(pid)
  }
})`

function hasShell(): boolean {
  try {
    accessSync(SHELL, constants.X_OK)
    return true
  } catch {
    return false
  }
}

/** Starts a process that kills a program's processes if this process dies, even by SIGKILL. Returns its input. */
export function startGuard(variable: string, failed: (error: Error) => void): NodeJS.WritableStream {
  const [program, ...words] = hasShell() ? [SHELL, '-c', GUARD, 'sh'] : [process.execPath, '-e', NODE_GUARD]
  // The application's options may load an agent that would keep the guard running.
  const env = { ...process.env, NODE_OPTIONS: '' }
  const guard = spawn(program!, [...words, variable], { stdio: ['pipe', 'ignore', 'ignore'], detached: true, env })
  guard.on('error', failed)
  // A guard that has ended needs no dismissal.
  return guard.stdin.on('error', () => undefined)
}

/** False if the target does not exist or may not be signalled. */
export function send(target: number, signal: NodeJS.Signals | 0): boolean {
  return attempt(() => process.kill(target, signal)) ?? false
}

/** Also ends the process itself. The path is absolute, because Windows would search the current directory first. */
function endDescendants(pid: number): void {
  const { SystemRoot = 'C:\\Windows' } = process.env
  spawnSync(join(SystemRoot, 'System32', 'taskkill.exe'), ['/f', '/t', '/pid', `${pid}`], { stdio: 'ignore' })
}

interface ProcessStatus {
  readonly pid: number
  readonly group: number
  readonly session: number
}

/** Undefined for a process that has ended. Source: proc_pid_stat(5). */
function statusOf(pid: number | string): ProcessStatus | undefined {
  const stat = procFile(pid, 'stat')
  const [state, , group, session] = stat.slice(stat.lastIndexOf(') ') + 2).split(' ', 4)
  if (session === undefined || state === 'Z') return undefined
  return { pid: Number.parseInt(stat, 10), group: Number(group), session: Number(session) }
}

/** Empty if the process has ended or is hidden from this user, or if there is no /proc. */
function procFile(pid: number | string, name: 'stat' | 'environ'): string {
  return attempt(() => readFileSync(`/proc/${pid}/${name}`, 'utf8')) ?? ''
}
