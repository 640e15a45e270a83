/**
 * A program under test as its user sees it: the printed lines and the exit code.
 * A test waits for a specific line, with a deadline. A program that a failed test leaves behind is killed.
 */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'

const LINE_WAIT_MS = 30_000

/** With these variables, `start()` in a program sees neither a test nor the pod in which the tests may run. */
export const OF_READER = { NODE_ENV: '', KUBERNETES_SERVICE_HOST: '' }

export interface Ended {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

export interface ProgramOptions {
  readonly cwd: string
  /** Environment variables in addition to those of this process. */
  readonly env?: NodeJS.ProcessEnv
  /** Keeps standard input open for `type`. */
  readonly input?: boolean
  /** The deadline of `line`. @default 30000 */
  readonly lineWaitMs?: number
  readonly onLine?: (line: string) => void
  /** These replace the options that the others lead to. Standard output and error must stay pipes. */
  readonly spawnOptions?: SpawnOptions
}

export class RunningProgram {
  readonly lines: string[] = []
  readonly ended: Promise<Ended>
  readonly child: ChildProcess
  readonly #listeners = new Set<() => void>()
  readonly #lineWaitMs: number
  #end: Ended | undefined

  constructor(
    command: string,
    args: readonly string[],
    { cwd, env, input, lineWaitMs = LINE_WAIT_MS, onLine, spawnOptions }: ProgramOptions,
  ) {
    this.#lineWaitMs = lineWaitMs
    this.child = spawn(command, args, {
      cwd,
      env: { ...process.env, ...env },
      stdio: [input ? 'pipe' : 'ignore', 'pipe', 'pipe'],
      detached: true,
      ...spawnOptions,
    })
    this.child.stdin?.on('error', error => this.lines.push(`(standard input: ${error.message})`))
    for (const stream of [this.child.stdout, this.child.stderr]) {
      createInterface({ input: stream! }).on('line', line => {
        this.lines.push(line)
        onLine?.(line)
        this.#notify()
      })
    }
    this.ended = new Promise((resolve, reject) => {
      this.child.on('error', reject)
      this.child.on('close', (code, signal) => {
        this.#end = { code, signal }
        resolve(this.#end)
        this.#notify()
      })
    })
  }

  /** Resolves with the first match of `pattern`, from line number `from` on. Rejects when the program exits. */
  line(pattern: RegExp, from = 0): Promise<RegExpExecArray> {
    let next = from
    return new Promise((resolve, reject) => {
      const settle = (act: () => void): void => {
        clearTimeout(timer)
        this.#listeners.delete(look)
        act()
      }
      const look = (): void => {
        for (; next < this.lines.length; next += 1) {
          const found = pattern.exec(this.lines[next]!)
          if (found === null) continue
          settle(() => resolve(found))
          return
        }
        if (this.#end !== undefined) settle(() => reject(this.#missing(pattern, 'before it ended')))
      }
      const timer = setTimeout(
        () => settle(() => reject(this.#missing(pattern, `within ${this.#lineWaitMs / 1000} s`))),
        this.#lineWaitMs,
      )
      this.#listeners.add(look)
      look()
    })
  }

  /** Writes a line to standard input. */
  type(line: string): void {
    this.child.stdin!.write(`${line}\n`)
  }

  /** Signals only the program, as a supervisor would. */
  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal)
  }

  /** Signals the program and its children, as a terminal does. */
  signalAll(signal: NodeJS.Signals): void {
    process.kill(-this.child.pid!, signal)
  }

  /** For hooks: kills the program and its children, also stopped ones. The program leads a process group of its own. */
  async kill(): Promise<void> {
    const { pid } = this.child
    if (this.#end === undefined && pid !== undefined) process.kill(-pid, 'SIGKILL')
    await this.ended
  }

  #notify(): void {
    for (const listener of [...this.#listeners]) listener()
  }

  #missing(pattern: RegExp, when: string): Error {
    return new Error(`no line ${pattern} ${when}; it printed:\n${this.lines.join('\n')}`)
  }
}
