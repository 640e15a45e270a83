/** SIGUSR2 makes a member leave for good, unless the signal has another use in this process. */
import { readFileSync } from 'node:fs'

export const LEAVE_SIGNAL = 'SIGUSR2'

const NODEMON = /(?:^|[\s/\0])nodemon(?:\.js)?(?:$|[\s\0])/
/** nodemon may run a shell, which runs npm or tsx, which runs the program. */
const ANCESTORS_MAX = 8

/**
 * True for `--report-on-signal`, `--heapsnapshot-signal` and the like. Code that stops the process, as that of NestJS
 * or signal-exit does, listens for SIGTERM too. Its listeners may be closures of one function, so their text counts.
 */
export function hasOtherListener(): boolean {
  const stopping = process.listeners('SIGTERM').map(String)
  return process.listeners(LEAVE_SIGNAL).some(listener => !stopping.includes(String(listener)))
}

/** nodemon restarts by this signal, and sets no variable. Ask before the signal, which also ends a shell in between. */
export function isUnderNodemon(): boolean {
  const { _: command = '', npm_lifecycle_script: script = '' } = process.env
  if (NODEMON.test(command) || NODEMON.test(script)) return true
  try {
    for (let pid = process.ppid, count = 0; pid > 0 && count < ANCESTORS_MAX; count++) {
      if (NODEMON.test(readFileSync(`/proc/${pid}/cmdline`, 'utf8'))) return true
      pid = Number(/^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1])
    }
  } catch {
    // Only Linux has /proc, and it may hide the processes of other users.
  }
  return false
}
