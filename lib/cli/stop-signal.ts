/**
 * Stops a command on SIGINT, SIGTERM or SIGHUP, and when the `npx` or `npm run` that started it exits.
 *
 * - npm passes SIGTERM to its shell only, and the shell (dash) ends without passing it on.
 * - A command meant to outlive its shell continues: one started by another program, in the background or under nohup.
 * - Node.js resets the SIGHUP handler that nohup set to ignore. So a process without any terminal ignores SIGHUP here.
 */
import { isatty } from 'node:tty'

const PARENT_POLL_MS = 200
/** On Ctrl-C the terminal signals this process, and npm does so again. */
const REPEATED_BY_NPM_MS = 300
/** A lone `&` (not part of `&&`, `2>&1` or `&>`), or a program that detaches what it starts. */
const IN_BACKGROUND = /(?:^|[^&>])&(?![&>])|\b(?:nohup|setsid|disown|daemonize|pm2|forever)\b/

type Receiver = (signal: NodeJS.Signals) => void

/** Delivers signals to a command. */
export class Stop {
  readonly #controller = new AbortController()
  /** Its reason is the name of the signal. */
  readonly signal: AbortSignal = this.#controller.signal
  #receiver: Receiver | undefined

  deliver(signal: NodeJS.Signals): void {
    if (this.#receiver === undefined) this.#controller.abort(signal)
    else this.#receiver(signal)
  }

  /** Gives all signals to `receiver` instead, until the returned function is called. */
  divert(receiver: Receiver): () => void {
    this.#receiver = receiver
    return () => {
      this.#receiver = undefined
    }
  }
}

/**
 * Returns a `Stop` that fires on a signal, or when npm exits. A signal after the abort exits the process with code 1.
 *
 * @param say receives a message when npm's exit stops the command, and when a SIGHUP is ignored
 * @param what the name of the running thing in those messages
 * @example await serve('zoo.cfg', { say: console.log, signal: listenForStop(console.log).signal })
 */
export function listenForStop(say: (line: string) => void, what = 'command'): Stop {
  const stop = new Stop()
  let stoppedAt = 0
  const onSignal: Receiver = signal => {
    if (!stop.signal.aborted) {
      stoppedAt = performance.now()
      stop.deliver(signal)
    } else if (performance.now() - stoppedAt > REPEATED_BY_NPM_MS) process.exit(1)
  }
  process.on('SIGINT', onSignal).on('SIGTERM', onSignal)

  const npmEnded = (): void => {
    say(`the npm process that started this ${what} has ended: the ${what} ends too`)
    onSignal('SIGTERM')
  }
  const watch = startedByNpm(process.env) ? watchParent(npmEnded) : undefined
  const hasTerminal = [0, 1, 2].some(isatty)
  process.on('SIGHUP', () => {
    if (hasTerminal) return onSignal('SIGHUP')
    clearInterval(watch) // the same SIGHUP may have killed npm's shell
    say(`SIGHUP ignored, as under nohup, since this process has no terminal; SIGTERM ends the ${what}`)
  })
  return stop
}

/**
 * Whether npm runs this command in the foreground: `npx vivarium serve zoo.cfg`, or a script of package.json with it.
 *
 * @example startedByNpm({ npm_lifecycle_script: 'nohup vivarium serve zoo.cfg &' }) // false
 */
export function startedByNpm({ npm_lifecycle_script: script = '' }: NodeJS.ProcessEnv): boolean {
  return /\bvivarium\b/.test(script) && !IN_BACKGROUND.test(script)
}

/** Calls back on the second poll that finds another parent, so that a SIGHUP to both processes is handled first. */
function watchParent(gone: () => void): NodeJS.Timeout {
  const parent = process.ppid
  let polls = 0
  const timer = setInterval(() => {
    if (process.ppid === parent || ++polls < 2) return
    clearInterval(timer)
    gone()
  }, PARENT_POLL_MS)
  return timer.unref()
}
