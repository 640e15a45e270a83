/** Runs a command with the streams and signals of the process. */

import { RELEASE } from '../model/release.ts'
import { commandTable } from './command-table.ts'
import { exitCodeOfSignal, USAGE } from './exit-codes.ts'
import { overview } from './help.ts'
import { run } from './run.ts'
import { listenForStop, type Stop } from './stop-signal.ts'

const READER_WAIT_MS = 1000

const { stdout, stderr, env } = process

export async function runInProcess(): Promise<void> {
  // output.ts sees a failed write in its callback. An 'error' event without a listener would crash the process.
  for (const stream of [stdout, stderr]) stream.on('error', () => undefined)

  const words = process.argv.slice(2)
  const line = words.join(' ')
  if (line === '--version') console.log(RELEASE)
  else if (line === '--help' || line === '-h') console.log(overview(commandTable))
  else if (line === '') {
    console.error(overview(commandTable))
    process.exitCode = USAGE
  } else {
    process.exitCode = await run(words, commandTable, {
      // Opening standard input makes a pipe non-blocking, also for a program that inherits it.
      get stdin() {
        return process.stdin
      },
      stdout,
      stderr,
      env,
      listen,
    })
  }
}

/** Forces the exit after a signal if unread output would keep the process alive. */
function listen(say: (line: string) => void): Stop {
  const stop = listenForStop(say)
  const endIfStuck = (): void => {
    if (stdout.writableLength > 0) process.exit(exitCodeOfSignal(stop.signal.reason))
  }
  stop.signal.addEventListener('abort', () => setInterval(endIfStuck, READER_WAIT_MS).unref())
  return stop
}
