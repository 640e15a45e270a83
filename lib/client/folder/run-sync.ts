/** Validates the arguments of `syncFolder` and runs the sync. */

import { ZooKeeperError } from '../../model/errors.ts'
import { isAcl } from '../../model/messages/request-check.ts'
import { TIMER_MS_MAX } from '../../model/timing.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { validatePath } from '../../model/tree/path.ts'
import {
  abortSignal,
  aFunction,
  type Checks,
  checkOptions,
  must,
  oneOf,
  trueOrFalse,
  wholeNumber,
} from '../../platform/option-checks.ts'
import { waitFor } from '../../platform/waits.ts'
import type { Client } from '../client.ts'
import { Callback } from '../session/callback.ts'
import { type ClientInternals, internalsOf } from '../session/client-internals.ts'
import { FolderFollower } from './folder-follower.ts'
import { FolderSide } from './folder-side.ts'
import { type ChangeCheck, type FolderPass, FolderSync } from './folder-sync.ts'
import { TreeSide } from './tree-side.ts'

/** Options of `syncFolder`. */
export interface SyncFolderOptions {
  /** Which side is the target of the sync. @default 'toTree' */
  readonly direction?: 'toTree' | 'toFolder' | undefined
  /** Ends after one pass. @default false: runs until `signal` aborts */
  readonly once?: boolean | undefined
  /** Only reports what one pass would change. @default false */
  readonly dryRun?: boolean | undefined
  /** Lets an empty source empty the target. @default false, as the source may be a volume that is not mounted */
  readonly allowEmpty?: boolean | undefined
  /**
   * Replaces what other programs have written: such files with `toFolder`, and such znodes at the start of a sync that
   * follows a folder. @default false
   */
  readonly force?: boolean | undefined
  /** Also deletes the configuration in the target that no sync has written, if the source lacks it. @default false */
  readonly prune?: boolean | undefined
  /** The folder is read when it has not changed for this many ms, 1 to 60,000. @default 50 */
  readonly settleMs?: number | undefined
  /** The ACL of new znodes. @default every client has all rights */
  readonly acl?: Acl | undefined
  /** Ends the sync. */
  readonly signal?: AbortSignal | undefined
  /** How long each request waits for the ensemble, in ms. Its pass then fails. @default the client's `timeout` */
  readonly timeout?: number | undefined
  /** Gets the first pass, and then each pass that made changes or has other problems or warnings than the last. */
  readonly report?: ((pass: FolderPass) => void) | undefined
}

const UNUSABLE = 'syncFolder cannot sync some files or znodes, so their former values stay'
const INCOMPLETE = 'syncFolder has skipped a file or rounded a number'
const LOGGED_MAX = 20

const checks: Checks<SyncFolderOptions> = {
  direction: oneOf(['toTree', 'toFolder']),
  once: trueOrFalse,
  dryRun: trueOrFalse,
  allowEmpty: trueOrFalse,
  force: trueOrFalse,
  prune: trueOrFalse,
  settleMs: wholeNumber({ min: 1, max: 60_000 }),
  acl: must(value => isAcl(value) && value.length > 0, 'a list of { perms, scheme, id }, not empty'),
  signal: abortSignal,
  timeout: wholeNumber({ min: 1, max: TIMER_MS_MAX }),
  report: aFunction(),
}

/** @param command given by `vivarium sync`, which prints the problems itself */
export async function runSync(
  // biome-ignore lint/suspicious/noExplicitAny: znodes hold JSON, whatever the codec of the client
  client: Client<any>,
  folder: string,
  path: string,
  options: SyncFolderOptions,
  command?: { readonly check?: ChangeCheck | undefined },
): Promise<FolderPass> {
  checkArguments(folder, path, options)
  const { direction = 'toTree', dryRun = false, allowEmpty = false, settleMs = 50, acl, signal } = options
  const { force = false, prune = false } = options
  const once = options.once === true || dryRun
  const internals = internalsOf(client)
  const { clock } = internals
  const reporter = options.report && new Callback(internals, { what: 'report of syncFolder', path }, options.report)
  const [logProblems, logWarnings] = [logging(internals, UNUSABLE), logging(internals, INCOMPLETE)]
  const report = (pass: FolderPass): void => {
    if (command === undefined && !dryRun) {
      logProblems(pass.problems)
      if (reporter === undefined) logWarnings(pass.warnings)
    }
    reporter?.start(pass)
  }
  const files = new FolderSide(folder, (ms = settleMs) => waitFor<void>(clock, { ms, signal }, () => undefined))
  const sync = new FolderSync(files, new TreeSide(client, path, acl, options.timeout), {
    direction,
    dryRun,
    once,
    allowEmpty,
    force,
    prune,
    signal,
    check: command?.check,
  })
  if (!once) {
    const watched = direction === 'toFolder' ? path : undefined
    return new FolderFollower(sync, folder, clock, report).run(client, watched, signal)
  }
  const pass = await sync.pass()
  report(pass)
  return pass
}

/** Logs the messages that the former pass did not have, in one line. */
function logging({ warn }: ClientInternals, text: string): (found: FolderPass['warnings']) => void {
  let known = new Set<string>()
  return found => {
    const all = found.map(({ message }) => message)
    const added = all.filter(message => !known.has(message))
    known = new Set(all)
    if (added.length > 0) warn(text, { count: added.length, causes: added.slice(0, LOGGED_MAX) })
  }
}

function checkArguments(folder: string, path: string, options: SyncFolderOptions): void {
  const refuse = (why: string): never => {
    throw new ZooKeeperError('BAD_ARGUMENTS', `syncFolder: ${why}`)
  }
  if (typeof folder !== 'string' || folder === '') refuse('the folder must be a path in the file system')
  const wrong = typeof path === 'string' ? validatePath(path) : 'a path must be a string'
  if (wrong !== undefined) refuse(`${JSON.stringify(path)} is not a znode path: ${wrong}`)
  if (path === '/' || path === '/zookeeper' || path.startsWith('/zookeeper/'))
    refuse(`${path} cannot follow a folder; take a znode for the configuration, such as /config`)
  checkOptions('syncFolder', options, checks, 'BAD_ARGUMENTS')
}
