/**
 * A command of `vivarium` is a declaration and a function. Parsing, help, completion and the shell all read the
 * declaration, so a command states each flag once.
 *
 * Every start loads every declaration, so a command imports a peer, a storage or a recipe lazily, inside `run`.
 */
import type { Readable } from 'node:stream'
import type { Client } from '../client/client.ts'
import type { ClientOptions } from '../client/values/client-options.ts'
import { type ErrorCode, ZooKeeperError } from '../model/errors.ts'
import type { ConnectOptions } from '../zookeeper/client/connect-options.ts'
import type { Output } from './output.ts'
import type { Stop } from './stop-signal.ts'

/** What an argument names, or the list of its allowed values. */
export type WordKind = 'znode' | 'file' | 'command' | readonly string[]

export interface Flag {
  readonly help: string
  /** The placeholder for its value in the help, like `MS`. A flag without one is a boolean switch. */
  readonly value?: string
  /** The placeholder for a value that a switch may have after `=`, as in `--disk=/mnt`. */
  readonly optionalValue?: string
  /** Makes the value a whole number within these bounds. */
  readonly range?: readonly [least: number, most: number]
  readonly kind?: WordKind
  readonly short?: string
  readonly required?: true
  readonly repeats?: true
}
export type Flags = { readonly [name: string]: Flag }

type ValueOf<F extends Flag> = F extends { range: unknown }
  ? number
  : F extends { repeats: true }
    ? readonly string[]
    : F extends { value: string }
      ? string
      : F extends { optionalValue: string }
        ? string | true
        : boolean
export type FlagValues<F extends Flags> = { readonly [Name in keyof F]?: ValueOf<F[Name]> }

export interface Operand {
  readonly name: string
  readonly kind?: WordKind
  readonly isFixed?: true
  readonly optional?: true
  readonly repeats?: true
}

/** The arguments of `connect`. `server` is a list of servers, or the URL of a store. */
export interface Connection {
  readonly server: string
  readonly options: ConnectOptions
  /** The same ensemble by its store, if `server` is the client port that the variables give a member. */
  readonly fleet?: Connection
}

/** One invocation of a command. Its arguments are validated against the declaration. */
export interface Call<F extends Flags = Flags> {
  readonly operands: readonly string[]
  /** Whether the last operand follows `--`. A VALUE `-` is then that text, and not standard input. */
  readonly isLastLiteral: boolean
  readonly flags: FlagValues<F>
  /** The arguments after `--`, for a command with `runsProgram`. */
  readonly program: readonly string[]
  readonly out: Output
  readonly stdin: Readable
  readonly env: NodeJS.ProcessEnv
  /** Aborts on Ctrl-C and SIGTERM. */
  readonly signal: AbortSignal
  readonly divertSignals: Stop['divert']
  /** The working znode, if the command runs in `vivarium shell`. */
  readonly workingPath: string | undefined
  /** The table in which this command was found. */
  readonly table: CommandTable
  /** The servers and options of `connect`. Files with secrets are read once. */
  connection(): Promise<Connection>
  /** The session at `--server`, for a command with `serverFlags`. run.ts closes it. */
  connect(options?: Pick<ClientOptions, 'onExpiry'>): Promise<Client>
}

export interface Command<F extends Flags = Flags> {
  /** Commands with the same name differ in their number of operands, or by a `subcommand`. */
  readonly name: string
  /** Its names in other tools. Typing one suggests this command. */
  readonly knownAs?: readonly string[]
  /** One line in the list of commands. */
  readonly summary: string
  /** Paragraphs for its own help. */
  readonly details?: string
  /** The command for a related task. It follows the details, and an error in the arguments. */
  readonly seeAlso?: string
  readonly operands: readonly Operand[]
  readonly flags: F
  /** It changes the tree, so it ends only when a fleet's store has the change, or with a warning. */
  readonly writes?: true
  /** It deletes so much that it never falls back on the default server. */
  readonly needsServer?: true
  /** Takes `-- COMMAND…` after its operands. */
  readonly runsProgram?: true
  /** Excludes the command from the shell, although it has `serverFlags`. */
  readonly outsideShell?: true
  /** Whole command lines. */
  readonly examples: readonly string[]
  /** Its own exit codes with their meanings, for the help. */
  readonly exitCodes?: { readonly [code: number]: string }
  /** What to do about an error. */
  readonly hints?: { readonly [Code in ErrorCode]?: string }
  /** Replaces the exit codes of exit-codes.ts for what `run` throws. */
  exitCodeOf?(error: unknown): number
  /** Resolves with the exit code, or with nothing for 0. */
  run(call: Call<F>): Promise<number | undefined> | Promise<void>
}

/** The part of a declaration that parsing needs. */
export type Syntax = Pick<Command, 'name' | 'operands' | 'flags' | 'runsProgram'>

/** Commands by their section title in the help. */
export type CommandTable = ReadonlyMap<string, readonly Command[]>

export function commandsOf(table: CommandTable): Command[] {
  return [...table.values()].flat()
}

/** Infers the types of the flags for `run`. */
export function command<const F extends Flags>(described: Command<F>): Command {
  return described as Command
}

export const PATH: Operand = { name: 'PATH', kind: 'znode' }
/** Defaults to the root, or to the working znode of the shell. */
export const OPTIONAL_PATH: Operand = { ...PATH, optional: true }

/** A first operand that is a fixed word, and selects its command: `set` in `vivarium settings set`. */
export function subcommand(name: string): Operand {
  return { name, kind: [name], isFixed: true }
}

/** Throws a usage error, which has exit code 64. */
export function refuse(why: string): never {
  throw new ZooKeeperError('BAD_ARGUMENTS', why)
}
