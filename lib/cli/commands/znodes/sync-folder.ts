/**
 * `vivarium sync FOLDER PATH`: `syncFolder` as a command.
 * Changes go to standard output. Everything else goes to standard error.
 */

import { changedFields } from '../../../client/calls/confirmation.ts'
import { acrossConnections } from '../../../client/calls/consumer-list.ts'
import type { Client } from '../../../client/client.ts'
import { whyNotDurable } from '../../../client/durable.ts'
import type { ChangeCheck, FolderChange, FolderPass } from '../../../client/folder/folder-sync.ts'
import { type ErrorCode, ZooKeeperError } from '../../../model/errors.ts'
import { command, PATH, refuse } from '../../command.ts'
import { UNAVAILABLE, USAGE } from '../../exit-codes.ts'
import type { Output } from '../../output.ts'
import { serverFlags } from '../../server-flags.ts'
import { awaitInstances, checkWait, waitFlags } from '../settings/settings.ts'
import { askInstances, type CheckCall, checkFlags, passes, printVerdict } from './check-flag.ts'

const exitCodes: Partial<Record<ErrorCode, number>> = {
  BAD_ARGUMENTS: USAGE,
  BAD_OPTIONS: USAGE,
  FOLDER_UNREADABLE: 66,
  SOURCE_EMPTY: 66,
  INVALID_DATA: 1,
}

export const syncFolder = command({
  name: 'sync',
  writes: true,
  needsServer: true,
  summary: 'keeps a subtree in sync with the configuration files of a folder',
  details: `Each JSON, YAML, TOML and .env file is a znode of the same name, with its value as JSON.
Runs until SIGINT or SIGTERM. It needs a server or VIVARIUM_STORE, and has no default server.`,
  operands: [{ name: 'FOLDER', kind: 'file' }, PATH],
  flags: {
    'dry-run': { help: 'prints what would change, and changes nothing' },
    once: { help: 'ends when both sides are in sync' },
    'to-folder': { help: 'writes the files from the znodes instead' },
    'allow-empty': { help: 'lets an empty source empty the other side' },
    prune: { help: 'also deletes what no sync has written, if the source lacks it' },
    settle: { value: 'MS', range: [1, 60_000], help: 'reads the folder when it has not changed for this time (50)' },
    values: { help: 'prints values too, which may be secrets' },
    ...waitFlags,
    wait: { help: 'like --once, and then waits until every instance has applied the changes' },
    ...checkFlags,
    force: { help: 'replaces what other programs have written. With --check: also if the check is incomplete' },
    ...serverFlags,
    server: { ...serverFlags.server, help: 'HOST:PORT,…[/CHROOT], unix:SOCKET or the URL of a store' },
  },
  examples: [
    'vivarium sync ./config /config --server 127.0.0.1:2181 --dry-run',
    'vivarium sync /etc/app /apps/shop --server zk1:2181,zk2:2181 --once',
    'vivarium sync ./backup /config --server 127.0.0.1:2181 --to-folder',
  ],
  exitCodes: {
    0: 'in sync, or ended by a signal',
    1: 'with --once or --dry-run: some files could not be used, or --check has failed. With --wait also: not confirmed',
    64: 'wrong arguments',
    66: 'the source is missing or empty',
    69: 'no server answers, or the ensemble refuses',
  },
  exitCodeOf: error => (error instanceof ZooKeeperError && exitCodes[error.code]) || UNAVAILABLE,
  async run({ operands: [folder, path], flags, out, signal, connect, connection }) {
    const { 'dry-run': dryRun = false, 'allow-empty': allowEmpty = false, values = false, wait = false } = flags
    if (wait && (dryRun || flags['to-folder'])) refuse('--wait excludes --dry-run and --to-folder')
    if (flags.check && flags['to-folder']) refuse('--check excludes --to-folder')
    const once = flags.once === true || wait
    const { runSync } = await import('../../../client/folder/run-sync.ts')
    const zk = await connect({ onExpiry: 'renew' })
    await checkWait({ flags, out, signal }, zk, path!)
    const print = printer(out, { dryRun, values })
    // run.ts waits for the store at the end of a command, which a continuous sync does not reach.
    const keepsWriting = !once && !dryRun && !flags['to-folder']
    const report = async (pass: FolderPass): Promise<void> => {
      print(pass)
      if (flags.check && pass.problems.some(({ code }) => code === 'FILE_INVALID'))
        out.notes(['with --check, no file is written until all are valid'])
      const warning = keepsWriting && pass.changes.length > 0 && (await whyNotDurable(zk, signal))
      if (warning && !signal.aborted) out.warn(warning)
    }
    const options = {
      direction: flags['to-folder'] ? 'toFolder' : 'toTree',
      once,
      dryRun,
      allowEmpty,
      force: flags.force && !flags.check,
      prune: flags.prune,
      settleMs: flags.settle ?? 50,
      signal,
      report,
    } as const
    const check = flags.check ? checker({ flags, out, signal, connection }, zk, path!) : undefined
    const sync = () => runSync(zk, folder!, path!, options, { check })
    // Each pass compares anew, so it is safe to repeat one whose member has stopped.
    const { problems, changes } = await (wait || (once && flags.check) ? acrossConnections(sync) : sync())
    if (wait && !(flags.check && problems.length > 0)) {
      const znodes = changes.map(({ path, before, after }) => ({ path, fields: changedFields(before, after) }))
      const zxid = await acrossConnections(() => zk.sync('/', { signal }))
      const change = { path: path!, isRecursive: true, zxid, znodes }
      const isInSync = async () => {
        const again = await runSync(zk, folder!, path!, { dryRun: true, allowEmpty, prune: flags.prune, signal })
        signal.throwIfAborted()
        // A write that has failed is still to do, and fails the command anyway.
        return again.changes.length === 0 || problems.length > 0
      }
      if ((await awaitInstances({ flags, out, signal }, zk, change, isInSync)) !== 0) return 1
    }
    // A service manager treats a non-zero code as a failed stop.
    const isStopped = signal.aborted && !once && !dryRun
    return problems.length === 0 || isStopped ? 0 : 1
  },
})

/** A continuous sync repeats a failed pass each second, so the same verdict is printed once. */
function checker(call: CheckCall, zk: Client, root: string): ChangeCheck {
  let printed = ''
  return async changes => {
    const znodes = changes.map(({ path, json, before, after }) => ({
      path,
      data: json === undefined ? null : Buffer.from(json),
      fields: changedFields(before, after),
    }))
    const { instances: _, ...verdict } = await askInstances(call, zk, root, znodes)
    if (JSON.stringify(verdict) !== printed) printVerdict(call, verdict)
    printed = JSON.stringify(verdict)
    if (!passes(call, verdict)) throw new ZooKeeperError('INVALID_DATA', `the changes of ${root} have failed the check`)
  }
}

interface Style {
  readonly dryRun: boolean
  readonly values: boolean
}

/** Returns the callback that prints each pass. */
function printer(out: Output, style: Style): (pass: FolderPass) => void {
  let isFirst = true
  let warned = new Set<string>()
  return ({ changes, problems, kept, warnings }) => {
    for (const change of changes) out.result(asJson(change, style), asText(change, style))
    for (const problem of problems) out.diagnostic({ kind: 'problem', ...problem }, problem.message)
    for (const warning of warnings)
      if (!warned.has(warning.message)) out.diagnostic({ kind: 'warning', ...warning }, warning.message)
    warned = new Set(warnings.map(({ message }) => message))
    for (const path of kept)
      out.diagnostic(
        { kind: 'kept', path },
        `${path} was written by another program, and stays. See --force and --prune`,
      )
    if (isFirst && changes.length + problems.length + kept.length === 0)
      out.diagnostic({ kind: 'in step' }, 'in sync: nothing to change')
    isFirst = false
  }
}

function asJson({ before, after, ...change }: FolderChange, { dryRun, values }: Style): object {
  const changed = valueChanges(before, after).map(({ name }) => name)
  return { ...change, dryRun, changed, ...(values && { before, after }) }
}

function asText({ kind, path, before, after, overwrites }: FolderChange, { dryRun, values }: Style): string {
  const parts = valueChanges(before, after).map(({ name, before = 'none', after = 'none' }) =>
    values ? `${name} ${before} -> ${after}`.trim() : name,
  )
  const verb = dryRun ? `would be ${kind}` : kind
  const hasDetails = kind === 'changed' || (values && parts.length > 0)
  const shown = hasDetails ? `: ${parts.join(', ') || 'its form'}` : ''
  return `${path} ${verb}${shown}${overwrites ? ' (overwrites a change made there)' : ''}`
}

const TEXT_MAX = 60

interface ValueChange {
  /** The dotted name: `perClient.burst`. Empty for the whole value. */
  readonly name: string
  /** As JSON, truncated to 60 characters. Undefined if there was no value. */
  readonly before: string | undefined
  readonly after: string | undefined
}

/** @example valueChanges({ a: { b: 1 } }, { a: { b: 2 } }) // [{ name: 'a.b', before: '1', after: '2' }] */
function valueChanges(before: unknown, after: unknown): ValueChange[] {
  const [old, now] = [leavesOf(before), leavesOf(after)]
  const names = [...new Set([...old.keys(), ...now.keys()])].filter(name => old.get(name) !== now.get(name))
  return names.map(name => ({ name, before: cut(old.get(name)), after: cut(now.get(name)) }))
}

/** Every value that is neither object nor array, by its dotted name. */
function leavesOf(value: unknown, name = '', found = new Map<string, string>()): Map<string, string> {
  if (typeof value === 'object' && value !== null) {
    for (const [key, inner] of Object.entries(value)) leavesOf(inner, name === '' ? key : `${name}.${key}`, found)
  } else if (value !== undefined) found.set(name, JSON.stringify(value))
  return found
}

function cut(text: string | undefined): string | undefined {
  return text !== undefined && text.length > TEXT_MAX ? `${text.slice(0, TEXT_MAX - 1)}…` : text
}
