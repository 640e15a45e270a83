/**
 * The demo, `npm start`: supervises an ensemble of three processes on this machine, with live configuration.
 * On a terminal, k kills the leader, f freezes it, r restarts or wakes the stopped members, and q or Ctrl-C ends.
 * Without a terminal, the printed commands do the same.
 * Each member calls `sync()` ten times a second, because a member that waits notices a silent leader soonest.
 */
import { type ChildProcess, fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { type JobOptions, parseOptions } from './options.ts'
import { type FromMember, MEMBER_IDS, type MemberStatus, type ToMember } from './protocol.ts'
import { Screen, type StatusLine } from './screen.ts'

const END_LIMIT_MS = 15_000
/** Long enough for the session of the frozen member to expire. */
const FROZEN_MS = 8000
/** Windows has no signals. */
const ON_WINDOWS = process.platform === 'win32'
const KILL = ON_WINDOWS ? 'taskkill /f /pid' : 'kill -9'
const RESTART = ON_WINDOWS ? undefined : `kill -USR2 ${process.pid}`

class Supervisor {
  readonly #options: JobOptions
  readonly #screen = new Screen(process.stdout)
  readonly #children = new Map<number, ChildProcess>()
  readonly #statuses = new Map<number, MemberStatus>()
  /** The frozen members, with the timers that wake them. */
  readonly #frozen = new Map<number, NodeJS.Timeout>()
  // Keeps the supervisor alive while no member runs: all may be killed and started again.
  readonly #alive = setInterval(() => {}, 60_000)
  /** The leader that was killed or frozen, until it has a successor. */
  #lostLeader: { readonly id: number; readonly epoch: number; readonly at: number } | undefined
  #deadline: NodeJS.Timeout | undefined
  #failed = false
  #ending: Promise<void> | undefined

  constructor(options: JobOptions) {
    this.#options = options
  }

  start(): void {
    this.#screen.line(
      `three members, TCP on 127.0.0.1:${this.#options.basePort + 1}-${this.#options.basePort + 3}, data in ${this.#options.dataDir}`,
    )
    this.#screen.line(
      "the first epoch is the seconds since 2020, so that a lock's fence exceeds those of earlier ensembles",
    )
    this.#screen.line(`edit a file in ${this.#options.configDir} and watch every member see it`)
    const keys = process.stdin.isTTY
      ? 'keys: k kill the leader, f freeze it, r restart or wake it, q end'
      : 'no terminal: plain lines'
    this.#screen.line(RESTART ? `${keys}; restart from elsewhere: ${RESTART}` : keys)
    for (const id of MEMBER_IDS) this.#fork(id)
    if (process.stdin.isTTY) {
      process.stdin.setRawMode(true)
      process.stdin.on('data', keys => {
        for (const key of keys.toString()) this.#onKey(key)
      })
    }
    process.on('SIGINT', () => void this.end())
    process.on('SIGTERM', () => void this.end())
    process.on('SIGUSR2', () => this.#restart())
    if (this.#options.forMs !== undefined) this.#deadline = setTimeout(() => void this.end(), this.#options.forMs)
  }

  end(): Promise<void> {
    this.#ending ??= this.#end()
    return this.#ending
  }

  async #end(): Promise<void> {
    this.#screen.end()
    this.#screen.line('ending: sessions first, then the peers')
    clearTimeout(this.#deadline)
    const limit = setTimeout(() => {
      this.#screen.line(`not ended after ${END_LIMIT_MS / 1000} s: killing what is left`)
      this.#failed = true
      for (const child of this.#children.values()) child.kill('SIGKILL')
    }, END_LIMIT_MS)
    const children = [...this.#children.values()]
    for (const id of this.#frozen.keys()) this.#wake(id)
    // The user may have sent SIGSTOP to a member.
    if (!ON_WINDOWS) for (const child of children) child.kill('SIGCONT')
    await Promise.all(children.map(child => request(child, { kind: 'leave' }, 'left')))
    await Promise.all(children.map(child => request(child, { kind: 'close' }, undefined)))
    clearTimeout(limit)
    clearInterval(this.#alive)
    if (process.stdin.isTTY) {
      process.stdin.setRawMode(false)
      process.stdin.pause()
    }
    this.#screen.line('ended')
    process.exitCode = this.#failed ? 1 : 0
  }

  #fork(id: number): void {
    const member = fileURLToPath(new URL('./member.js', import.meta.url))
    const child = fork(member, [String(id), JSON.stringify(this.#options)], {
      stdio: ['pipe', 'inherit', 'inherit', 'ipc'],
    })
    this.#children.set(id, child)
    // A member may die while it is woken. Its exit is reported below.
    child.stdin!.on('error', () => {})
    child.on('message', (message: FromMember) => {
      if (message.kind === 'line') this.#screen.line(`member ${id}  ${message.text}`)
      else if (message.kind === 'freeze') this.#freeze(id)
      else if (message.kind === 'status') {
        this.#statuses.set(id, message.status)
        if (this.#ending === undefined) this.#showStatus()
      }
    })
    child.on('exit', (code, signal) => {
      this.#lose(id)
      clearTimeout(this.#frozen.get(id))
      this.#frozen.delete(id)
      this.#children.delete(id)
      this.#statuses.delete(id)
      if (this.#ending === undefined) {
        this.#screen.line(
          `member ${id}  is gone: ${signal ?? `exit code ${code}`}; restart: r${RESTART ? `, or ${RESTART}` : ''}`,
        )
        this.#showStatus()
      }
      if (code !== 0 && signal === null) this.#failed = true
      // No member is left and at least one of them failed, so there is nothing to supervise.
      if (this.#failed && this.#children.size === 0) void this.end()
    })
  }

  #onKey(key: string): void {
    if (key === 'k') this.#withLeader(id => this.#kill(id))
    else if (key === 'f') this.#withLeader(id => this.#freeze(id))
    else if (key === 'r') this.#restart()
    else if (key === 'q' || key === '\u0003') void this.end()
  }

  /** A suspended member still reports that it leads, so the leader of the latest epoch counts. */
  #leader(): number | undefined {
    const leading = [...this.#statuses].filter(
      ([id, { role, serving }]) => role === 'leading' && serving && !this.#frozen.has(id),
    )
    return leading.sort(([, a], [, b]) => b.epoch - a.epoch)[0]?.[0]
  }

  #withLeader(act: (leader: number) => void): void {
    const leader = this.#leader()
    if (leader === undefined) this.#screen.line('there is no leader now')
    else act(leader)
  }

  #kill(id: number): void {
    this.#screen.line(`member ${id}  killed with SIGKILL`)
    this.#lose(id)
    this.#children.get(id)?.kill('SIGKILL')
  }

  #freeze(id: number): void {
    if (this.#frozen.has(id) || this.#ending !== undefined) return
    this.#screen.line(`member ${id}  frozen for ${FROZEN_MS / 1000} s, with its connections open`)
    this.#lose(id)
    this.#frozen.set(
      id,
      setTimeout(() => this.#wake(id), FROZEN_MS),
    )
    // The exit of a member that has just died is reported anyway.
    this.#children.get(id)?.send({ kind: 'freeze' } satisfies ToMember, () => {})
    this.#showStatus()
  }

  #wake(id: number): void {
    this.#screen.line(`member ${id}  wakes up`)
    clearTimeout(this.#frozen.get(id))
    this.#frozen.delete(id)
    if (this.#lostLeader?.id === id) this.#lostLeader = undefined
    this.#children.get(id)?.stdin?.write('.')
  }

  /** Starts the clock of a takeover, if this member leads. */
  #lose(id: number): void {
    if (id === this.#leader()) this.#lostLeader ??= { id, epoch: this.#statuses.get(id)!.epoch, at: performance.now() }
  }

  #reportTakeover(leader: number): void {
    const lost = this.#lostLeader
    if (lost === undefined || this.#statuses.get(leader)!.epoch <= lost.epoch) return
    this.#lostLeader = undefined
    this.#screen.line(
      `member ${leader}  took over from member ${lost.id} after ${Math.round(performance.now() - lost.at)} ms`,
    )
  }

  #restart(): void {
    for (const id of this.#frozen.keys()) this.#wake(id)
    for (const id of MEMBER_IDS) {
      if (this.#children.has(id)) continue
      this.#screen.line(`member ${id}  starts again on the data it left`)
      this.#fork(id)
    }
  }

  #showStatus(): void {
    const statuses = [...this.#statuses.values()]
    const epoch = Math.max(0, ...statuses.map(status => status.epoch))
    const ahead = Math.max(0, ...statuses.filter(status => status.epoch === epoch).map(status => status.counter))
    const lines: StatusLine[] = MEMBER_IDS.map(id => {
      const status = this.#statuses.get(id)
      if (status === undefined) return { text: `member ${id}  not running`, news: 'not running' }
      if (this.#frozen.has(id)) return { text: `member ${id}  frozen`, news: 'frozen' }
      const lag = status.epoch === epoch ? String(Math.max(0, ahead - status.counter)) : '?'
      const pid = this.#children.get(id)?.pid
      const serving = status.serving ? '' : '  (not serving)'
      return {
        text: `member ${id}  ${status.role.padEnd(9)} epoch ${status.epoch}  zxid ${status.zxid}  lag ${lag}  pid ${pid}${serving}`,
        news: `${status.role} ${status.epoch} ${status.serving} ${pid}`,
      }
    })
    const leader = this.#leader()
    const pid = leader === undefined ? undefined : this.#children.get(leader)?.pid
    if (leader !== undefined) this.#reportTakeover(leader)
    const freeze = ON_WINDOWS ? '' : `; freeze: kill -USR2 ${pid}`
    const text = leader === undefined ? 'no leader' : `leader ${leader}: ${KILL} ${pid}${freeze}`
    this.#screen.status([...lines, { text, news: text }])
  }
}

/** Sends a message to a child and waits for its answer, or for its exit. */
function request(child: ChildProcess, message: ToMember, answer: FromMember['kind'] | undefined): Promise<void> {
  return new Promise(resolve => {
    if (!child.connected) return resolve()
    child.once('exit', () => resolve())
    child.on('message', (heard: FromMember) => {
      if (heard.kind === answer) resolve()
    })
    child.send(message, error => {
      if (error !== null) resolve()
    })
  })
}

try {
  new Supervisor(parseOptions(process.argv.slice(2))).start()
} catch (error) {
  console.error((error as Error).message)
  process.exitCode = 2
}
