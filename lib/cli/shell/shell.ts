/** `vivarium shell`: runs commands in one session, from a terminal or from a script. */

import { posix } from 'node:path'
import { type CompleterResult, createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { skip } from 'rxjs'
import type { Client } from '../../client/client.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { textChunks } from '../../platform/text-file.ts'
import {
  type Call,
  type Command,
  type CommandTable,
  command,
  commandsOf,
  OPTIONAL_PATH,
  PATH,
  refuse,
} from '../command.ts'
import { help } from '../commands/help.ts'
import { statOf } from '../commands/znodes/read.ts'
import { exitCodeOf } from '../exit-codes.ts'
import { isTerminal, undecodable } from '../input.ts'
import { visible } from '../output.ts'
import { report, run } from '../run.ts'
import { connectionFlags, jsonFlag, type serverFlags } from '../server-flags.ts'
import { Stop } from '../stop-signal.ts'
import { COMPLETION_TIMEOUT_MS, candidatesFor } from './completions.ts'
import { HISTORY_LINES, ShellHistory } from './shell-history.ts'
import { scan, typedAs, wordsOf } from './words.ts'

type ShellCall = Call<typeof serverFlags>

export class Shell {
  readonly #call: ShellCall
  readonly #zk: Client
  readonly #state: ShellState = { workingPath: '/', hasEnded: false }
  readonly #table: CommandTable
  /** Stops reading lines, on a signal or when the client has closed. */
  readonly #ending = new AbortController()
  /** Stops the running command. */
  #stop: Stop | undefined

  constructor(call: ShellCall, zk: Client) {
    this.#call = call
    this.#zk = zk
    this.#table = shellTable(call.table, this.#state)
  }

  /** Resolves with the exit code. */
  async run(): Promise<number> {
    const { stdin, signal, out } = this.#call
    const isTyped = isTerminal(stdin)
    signal.addEventListener('abort', () => {
      this.#stop?.deliver(signal.reason)
      this.#ending.abort()
    })
    signal.throwIfAborted()
    this.#zk.session$.pipe(skip(1)).subscribe({
      next: () => out.warn('the session has expired with its ephemeral znodes; this is a new one'),
      complete: () => this.#ending.abort(),
    })
    let number = 0
    for await (const line of isTyped ? this.#typedLines() : this.#scriptLines()) {
      number += 1
      const exitCode = await this.#perform(line)
      if (this.#state.hasEnded || signal.aborted) break
      if (isTyped || exitCode === 0) continue
      out.diagnostic({ kind: 'failed', line: number, exitCode }, `the script ends at line ${number}`)
      return exitCode
    }
    signal.throwIfAborted()
    if (this.#ending.signal.aborted) throw new ZooKeeperError('CLOSED', 'the server has ended the session of the shell')
    return 0
  }

  async #perform(line: string): Promise<number> {
    const { out, env, connect, connection } = this.#call
    const stop = new Stop()
    this.#stop = stop
    try {
      const words = wordsOf(line)
      if (words.length === 0) return 0
      return await run(words, this.#table, {
        get stdin() {
          return refuse('the shell reads standard input itself; give an argument or a file')
        },
        stdout: out.stdout,
        stderr: out.stderr,
        env,
        listen: () => stop,
        shell: { connect, connection, workingPath: this.#state.workingPath, isJson: out.isJson },
      })
    } catch (error) {
      report(error, out)
      return exitCodeOf(error)
    } finally {
      this.#stop = undefined
    }
  }

  async *#scriptLines(): AsyncGenerator<string> {
    const { stdin } = this.#call
    const input = Readable.from(textChunks(stdin))
    const { signal } = this.#ending
    try {
      yield* createInterface({ input, signal, crlfDelay: Number.POSITIVE_INFINITY })
    } catch (error) {
      throw undecodable('standard input', error)
    } finally {
      // An open pipe would keep the process alive.
      input.destroy()
      stdin.destroy()
    }
  }

  async *#typedLines(): AsyncGenerator<string> {
    const { stdin, out, env } = this.#call
    const { signal } = this.#ending
    const history = new ShellHistory(env, message => out.warn(message))
    const editor = createInterface({
      input: stdin,
      output: out.stderr,
      signal,
      history: history.load(),
      historySize: HISTORY_LINES,
      completer: (line: string, done: (error: Error | null, result?: CompleterResult) => void) =>
        void this.#complete(line).then(result => done(null, result), done),
    })
    let isOpen = true
    const prompt = (): void => {
      editor.setPrompt(`vivarium ${visible(this.#state.workingPath)}> `)
      if (isOpen) editor.prompt(true)
    }
    editor.on('close', () => (isOpen = false)).on('SIGCONT', prompt)
    editor.on('SIGINT', () => {
      if (this.#stop !== undefined) return this.#stop.deliver('SIGINT')
      // Clear the line: Ctrl-E, then Ctrl-U.
      for (const name of ['e', 'u']) editor.write(null, { ctrl: true, name })
    })
    try {
      out.diagnostic({ kind: 'connected' }, 'Connected. "help" lists the commands, Tab completes, Ctrl-D ends.')
      prompt()
      for await (const line of editor) {
        history.add(line)
        yield line
        prompt()
      }
      out.stderr.write('\n')
    } finally {
      editor.close()
    }
  }

  async #complete(line: string): Promise<CompleterResult> {
    const { words: before, last = '', lastAt, quote } = scan(line)
    const { words } = await candidatesFor(before, last, commandsOf(this.#table), parent =>
      this.#zk.getChildren(posix.resolve(this.#state.workingPath, parent), { timeout: COMPLETION_TIMEOUT_MS }),
    )
    const typed = line.slice(lastAt)
    const end = words.length === 1 ? `${quote ?? ''} ` : ''
    return [words.map(word => typed + typedAs(word.slice(last.length), quote) + end), typed]
  }
}

interface ShellState {
  workingPath: string
  hasEnded: boolean
}

/** The commands of `vivarium shell`: those of the main table that need a session, and the shell's built-ins. */
function shellTable(table: CommandTable, state: ShellState): CommandTable {
  const shared = [...table].map(([title, commands]) => {
    const remote = commands.filter(({ flags, outsideShell }) => 'server' in flags && !outsideShell)
    return [title, remote.map(withoutConnection)] as const
  })
  return new Map([...shared, ['The shell', [...navigationCommands(state), addauth, ephemerals, help]]])
}

function withoutConnection(command: Command): Command {
  const flags = Object.entries(command.flags).filter(([name]) => !(name in connectionFlags))
  return { ...command, flags: Object.fromEntries(flags) }
}

function navigationCommands(state: ShellState): Command[] {
  const plain = { operands: [], flags: {}, examples: [] }
  const end = async (): Promise<void> => {
    state.hasEnded = true
  }
  return [
    command({
      ...plain,
      name: 'cd',
      summary: 'changes the working znode, by default to the root',
      operands: [{ ...PATH, optional: true }],
      async run({ operands: [path = '/'], connect, signal }) {
        await statOf(await connect(), path, signal)
        state.workingPath = path
      },
    }),
    command({
      ...plain,
      name: 'pwd',
      summary: 'prints the working znode',
      run: async ({ out }) => out.names({ path: state.workingPath }, state.workingPath),
    }),
    command({ ...plain, name: 'exit', summary: 'ends the session and the shell, as Ctrl-D does', run: end }),
    command({ ...plain, name: 'quit', summary: 'is the same as exit', run: end }),
  ]
}

const addauth = command({
  name: 'addauth',
  summary: 'adds an identity to the session',
  operands: [{ name: 'SCHEME' }, { name: 'PROOF' }],
  flags: {},
  examples: ['addauth digest alice:secret'],
  run: async ({ operands: [scheme, proof], connect, signal }) => (await connect()).addAuth(scheme!, proof!, { signal }),
})

const ephemerals = command({
  name: 'ephemerals',
  knownAs: ['getEphemerals'],
  summary: 'lists the ephemeral znodes of the session',
  operands: [OPTIONAL_PATH],
  flags: jsonFlag,
  examples: ['ephemerals /members'],
  async run({ operands: [path], connect, signal, out }) {
    const paths = await (await connect()).getEphemerals(path, { signal })
    out.names({ paths }, paths)
  },
})
