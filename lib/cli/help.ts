/** Generates the `--help` texts from the command declarations. */
import { type Command, type CommandTable, commandsOf, type Flag } from './command.ts'
import { exitCodes } from './exit-codes.ts'
import { aligned } from './output.ts'
import { connectionFlags, variableOf } from './server-flags.ts'

/** @example usageOf(set) // 'set PATH [VALUE]' */
export function usageOf(command: Command): string {
  const required = Object.entries(command.flags).filter(([, { required }]) => required)
  return [shortUsageOf(command), ...required.map(([name, { value }]) => `--${name} ${value}`)].join(' ')
}

export function listOf(table: CommandTable): string {
  const lines = aligned(commandsOf(table).map(command => [shortUsageOf(command), command.summary]))
  return paragraphs(...[...table].map(([title, { length }]) => section(title, lines.splice(0, length))))
}

export function overview(table: CommandTable): string {
  return paragraphs(
    'vivarium COMMAND [OPTIONS]\nvivarium COMMAND --help\nvivarium --version',
    listOf(table),
    section('Examples', [
      'vivarium dev',
      'vivarium create /config/colour blue --parents',
      'vivarium get /config/colour --server zk1:2181,zk2:2181',
    ]),
    section('Exit code', aligned(exitCodes.map(([code, meaning]) => [`${code}`, meaning]))),
  )
}

/** @param forms the commands that share one name */
export function helpOf(forms: readonly Command[]): string {
  const connection = Object.entries(connectionFlags).filter(([name]) => forms.some(({ flags }) => name in flags))
  const title = `Connection (also by variables: --tls-ca is ${variableOf('tls-ca')})`
  return paragraphs(...forms.map(ownHelpOf), section(title, aligned(connection.map(flagRow))))
}

function ownHelpOf(command: Command): string {
  const own = Object.entries(command.flags).filter(([name]) => !(name in connectionFlags))
  return paragraphs(
    `vivarium ${usageOf(command)}`,
    `${command.summary.replace(/^./, first => first.toUpperCase())}.`,
    command.details ?? '',
    command.seeAlso ?? '',
    section('Options', aligned(own.map(flagRow))),
    section('Examples', command.examples),
    section('Exit code', aligned(Object.entries(command.exitCodes ?? {}))),
  )
}

function shortUsageOf({ name, operands, runsProgram }: Command): string {
  const words = operands.map(({ name, optional, repeats }) => `${optional ? `[${name}]` : name}${repeats ? '…' : ''}`)
  return [name, ...words, ...(runsProgram ? ['-- COMMAND…'] : [])].join(' ')
}

function flagRow([name, { short, value = '', optionalValue, help }]: [string, Flag]): string[] {
  const after = optionalValue === undefined ? ` ${value}` : `[=${optionalValue}]`
  return [`${short === undefined ? '   ' : `-${short},`} --${name}${after}`, help]
}

function section(title: string, lines: readonly string[]): string {
  return lines.length === 0 ? '' : [title, ...lines].join('\n  ')
}

function paragraphs(...texts: string[]): string {
  return texts.filter(text => text !== '').join('\n\n')
}
