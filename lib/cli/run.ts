/**
 * Runs one command line, from the process or the shell: finds the command, validates its arguments, calls it, and turns
 * an error into a message and an exit code. A session that the command opened is closed when it ends.
 */

import type { Readable } from 'node:stream'
import type { Client } from '../client/client.ts'
import { whyNotDurable } from '../client/durable.ts'
import { internalsOf } from '../client/session/client-internals.ts'
import { type ErrorCode, messageIn, ZooKeeperError } from '../model/errors.ts'
import { nearest } from '../platform/nearest.ts'
import { FOLDER, inFolder, SECRET } from '../start/folder/default-folder.ts'
import { Variables } from '../start/variables.ts'
import { withoutPassword } from '../store/store-url.ts'
import { connect } from '../zookeeper/client/connect.ts'
import { isStoreUrl, parseConnectString } from '../zookeeper/client/connect-string.ts'
import { type Call, type Command, type CommandTable, type Connection, commandsOf, refuse } from './command.ts'
import { exitCodeOf, exitCodeOfSignal, USAGE } from './exit-codes.ts'
import { helpOf, usageOf } from './help.ts'
import { Output, OutputFailed, type OutStream } from './output.ts'
import { asksForHelp, commandsNamed, type Parsed, parse, split } from './parse.ts'
import { chooseConnection, DEFAULT_SERVER } from './server-flags.ts'
import type { Stop } from './stop-signal.ts'
import { userAuthor } from './user.ts'

/** The environment in which a command runs. */
export interface Context {
  readonly stdin: Readable
  readonly stdout: OutStream
  readonly stderr: OutStream
  readonly env: NodeJS.ProcessEnv
  /** Tests give their own. @default DEFAULT_SERVER */
  readonly defaultServer?: string | undefined
  /** Installs the signal handlers. If a command never reads its `signal`, signals keep their default action. */
  listen(say: (line: string) => void): Stop
  /** Set in the shell, which shares its session. Its `--json` applies to every line. */
  readonly shell?: Pick<Call, 'connect' | 'connection' | 'workingPath'> & { readonly isJson: boolean }
}

/** Resolves with the exit code, and never rejects. */
export async function run(words: readonly string[], table: CommandTable, context: Context): Promise<number> {
  const commands = commandsOf(table)
  const forms = commandsNamed(words, commands)
  const { name, flags } = split(words, forms.length > 0 ? forms : commands)
  const out = new Output(context, flags.some(({ name }) => name === 'json') || context.shell?.isJson === true)
  const prefix = context.shell === undefined ? 'vivarium ' : ''
  if (forms.length > 0 && asksForHelp(flags, forms)) {
    out.text(helpOf(forms))
    return 0
  }
  let parsed: Parsed
  try {
    parsed = parse(words, forms.length > 0 ? forms : refuseName(name, commands, prefix), context.shell?.workingPath)
  } catch (error) {
    const usages = forms.map(form => `Usage: ${prefix}${usageOf(form)}`)
    const related = forms.flatMap(form => form.seeAlso ?? [])
    report(error, out, [...usages, ...related, `See ${prefix}${forms.length > 0 ? `${name} --help` : 'help'}`])
    return USAGE
  }
  return perform(parsed, table, out, context)
}

export function refuseName(name: string | undefined, table: readonly Command[], prefix: string): never {
  if (name === undefined) refuse('the command is missing')
  const meantName = nearest(name, [...new Set(table.map(command => command.name))])
  const meant = table.find(command => command.knownAs?.includes(name)) ?? table.find(({ name }) => name === meantName)
  refuse(`there is no command ${JSON.stringify(name)}${meant ? `. Did you mean ${prefix}${usageOf(meant)}?` : ''}`)
}

async function perform(
  { command, ...words }: Parsed,
  table: CommandTable,
  out: Output,
  context: Context,
): Promise<number> {
  const { env, shell } = context
  let stop: Stop | undefined
  let connection: Promise<Connection> | undefined
  let tried: Connection | undefined
  let session: Client | undefined
  const listening = (): Stop => (stop ??= context.listen(message => out.warn(message)))
  const defaultServer = command.needsServer ? undefined : (context.defaultServer ?? DEFAULT_SERVER)
  const choose = () =>
    chooseConnection(words.flags, env, { defaultServer, signal: call.signal, warn: text => out.warn(text) })
  const call: Call = {
    ...words,
    table,
    out,
    env,
    workingPath: shell?.workingPath,
    get stdin() {
      return context.stdin
    },
    get signal() {
      return listening().signal
    },
    divertSignals: receiver => listening().divert(receiver),
    connection: () => (connection ??= shell?.connection() ?? choose()),
    async connect(own) {
      tried = await call.connection()
      if (shell !== undefined) return shell.connect()
      session ??= await connect(tried.server, {
        ...tried.options,
        author: userAuthor(env),
        ...own,
        signal: call.signal,
      })
      return session
    },
  }
  let exitCode = 0
  try {
    exitCode = (await command.run(call)) ?? 0
    const hasWritten = command.writes && tried !== undefined && !words.flags['dry-run'] && !stop?.signal.aborted
    if (hasWritten && exitCode === 0) await internalsOf(await call.connect()).durability.ofReadsAlone(call.signal)
    const warning = hasWritten && (await whyNotDurable(await call.connect(), call.signal))
    if (warning) out.warn(warning)
    if (!stop?.signal.aborted) await out.drained()
    return exitCode
  } catch (error) {
    if (error instanceof OutputFailed && error.readerLeft) return exitCode
    const interrupted = stop?.signal.aborted && command.exitCodeOf === undefined
    if (interrupted && (error as ZooKeeperError).outcome !== 'unknown') return exitCodeOfSignal(stop?.signal.reason)
    const errorContext = {
      hints: command.hints,
      connection: tried,
      isShell: !!shell,
      hadSession: !!(shell ?? session),
    }
    const advice = error instanceof ZooKeeperError ? adviceFor(error.code, errorContext) : []
    // Odd variables may be why there is no session. A command that works stays quiet, since scripts read its output.
    const warnings = tried !== undefined && !errorContext.hadSession ? new Variables(env).warnings : []
    report(error, out, [...advice, ...warnings])
    return (command.exitCodeOf ?? exitCodeOf)(error)
  } finally {
    await session?.close()
  }
}

export function report(error: unknown, out: Output, advice: readonly string[] = []): void {
  // `store` takes a URL as its argument, so other commands get one by mistake.
  const message = withoutPassword(messageIn(error))
  const { code = 'INTERNAL', path, index, outcome } = error instanceof ZooKeeperError ? error : {}
  out.diagnostic({ kind: 'error', code, message, path: path && withoutPassword(path), index, outcome }, [
    message,
    ...advice,
  ])
}

interface ErrorContext {
  readonly hints: Command['hints']
  /** Undefined if the command has not tried to connect. */
  readonly connection: Connection | undefined
  readonly isShell: boolean
  readonly hadSession: boolean
}

/**
 * The hints printed below an error. A command's own hint replaces the general one for that code.
 * No hint shows a secret.
 */
export function adviceFor(code: ErrorCode, errorContext: ErrorContext): string[] {
  const { hints, connection } = errorContext
  const hint = hints?.[code] ?? generalHint(code, errorContext)
  const mayHaveChroot = connection !== undefined && !isStoreUrl(connection.server)
  const chroot = code === 'NO_NODE' && mayHaveChroot ? parseConnectString(connection.server).chroot : '/'
  return [
    ...(hint === undefined ? [] : [hint]),
    ...(chroot === '/' ? [] : [`Paths are below the chroot ${chroot}, which may be missing too`]),
  ]
}

function generalHint(code: ErrorCode, { connection, isShell, hadSession }: ErrorContext): string | undefined {
  if (connection === undefined) return undefined
  const login = isShell ? 'addauth' : '--auth, --sasl or --tls-cert'
  switch (code) {
    case 'NO_AUTH':
      return `${login} proves an identity, and whoami prints those of the session`
    case 'SESSION_CLOSED_REQUIRE_SASL_AUTH':
      return '--sasl-file or VIVARIUM_SASL gives the login that the server requires'
    case 'INVALID_ACL':
      return `The server must know each scheme and accept its ID. auth:: needs an identity, by ${login}`
    case 'BAD_VERSION':
      return 'stat prints the present versions'
    case 'AUTH_FAILED':
      return connection.options.auth?.some(({ scheme }) => scheme !== 'digest')
        ? '--auth begins with a scheme that the server knows, as in digest:USER:PASSWORD'
        : undefined
    case 'CONNECTION_LOSS':
      if (!hadSession && connection.options.secretFile === inFolder(SECRET))
        return `No program runs the fleet of ./${FOLDER}. Start yours first, or name other servers with --server`
      return connection.server === DEFAULT_SERVER && !hadSession
        ? '--server, VIVARIUM_SERVER or VIVARIUM_CONNECT names other servers. vivarium dev starts an ensemble here'
        : undefined
    default:
      return undefined
  }
}
