/**
 * Optimistic transactions: a function reads and writes, and runs again if its read set has changed.
 *
 * - One multi validates all reads and applies all writes, so the transaction is atomic.
 * - The reads of a function that throws or only reads are validated too. No result rests on an inconsistent state.
 * - Only a failed check causes a retry. If the reply is lost, the call rejects and reports the outcome.
 */

import { hasCode, ZooKeeperError } from '../../model/errors.js'
import type { CheckRequest } from '../../model/messages/request.js'
import { isTransient } from '../channel/retry.js'
import type { CallScope } from '../session/session-types.js'
import { badArguments, type CallOptions } from '../values/client-options.js'
import type { Codec } from '../values/codec.js'
import type { Requests } from './requests.js'
import { ReadsAndWrites, type Step, TransactionView } from './transaction-view.js'
import type { Updates } from './updates.js'
import { VersionChecks } from './version-checks.js'

/** Options of `transact`. */
export interface TransactOptions extends CallOptions {
  /** How often the function may run before the call rejects with BAD_VERSION. @default 100 */
  readonly attemptsMax?: number | undefined
}
const ATTEMPTS_MAX = 100

/** The function that `transact` runs. It may run several times. */
export type Transaction<T, R> = (view: TransactionView<T>) => R | PromiseLike<R>

export function transact<T, R>(
  updates: Updates,
  requests: Requests,
  codec: Codec<T>,
  decide: Transaction<T, R>,
  { attemptsMax = ATTEMPTS_MAX }: TransactOptions,
  scope: CallScope,
): Promise<R> {
  if (typeof decide !== 'function') throw badArguments('transact: takes a function')
  if (!Number.isInteger(attemptsMax) || attemptsMax < 1)
    throw badArguments('transact: attemptsMax must be a whole number from 1')
  let attempts = 0
  return updates.retryConflicts(undefined, undefined, scope, async awaitChange => {
    attempts += 1
    const recorded = new ReadsAndWrites(requests, scope)
    const attempt = await run(
      recorded,
      () => awaitChange(Promise.resolve(decide(new TransactionView(recorded, codec)))),
      scope,
    )
    if ('conflictAt' in attempt && attempts >= attemptsMax) {
      const why = `transact: ${attempts} attempts, each in conflict with another write, the last on ${attempt.path}`
      throw new ZooKeeperError('BAD_VERSION', why, { path: attempt.path })
    }
    return attempt
  })
}

/** The znode that another client has changed. `path` is the client's path, `conflictAt` the server's. */
interface Conflict {
  readonly conflictAt: string
  readonly path: string
}

async function run<R>(
  recorded: ReadsAndWrites,
  decide: () => Promise<R>,
  scope: CallScope,
): Promise<{ readonly result: R } | Conflict> {
  let result: R
  try {
    result = await decide()
  } catch (error) {
    recorded.isClosed = true
    if (error instanceof ZooKeeperError && isTransient(error.code)) throw error
    const conflict = await commit(recorded, [], scope).catch(() => undefined)
    if (conflict === undefined) throw error
    return conflict
  }
  recorded.isClosed = true
  return (await commit(recorded, recorded.writes, scope)) ?? { result }
}

/** Returns the conflict, or undefined if the writes were committed. */
async function commit(
  recorded: ReadsAndWrites,
  writes: readonly Step[],
  scope: CallScope,
): Promise<Conflict | undefined> {
  const { requests, checks } = recorded
  try {
    return await send(requests, checks, writes, scope)
  } catch (error) {
    if (!requests.mayLackZxidChecks || !hasCode(error, 'UNIMPLEMENTED')) throw error
    return commitByVersions(recorded, writes, scope)
  }
}

async function commitByVersions(
  { requests, checks }: ReadsAndWrites,
  writes: readonly Step[],
  scope: CallScope,
): Promise<Conflict | undefined> {
  const readOf = ({ step }: Step) => (step as CheckRequest).read?.of
  // An absence check creates a child, so it must come after the checks of child lists.
  const sorted = [...checks].sort((a, b) => Number(readOf(a) === 'absence') - Number(readOf(b) === 'absence'))
  const made = await new VersionChecks(requests, scope).stepsFor(
    sorted.map(({ step }) => step as CheckRequest),
    writes.map(({ step }) => step),
  )
  const outdated = sorted[made.indexOf(undefined)]
  if (outdated !== undefined) return conflictAt(requests, outdated.path)
  const substitutes = sorted.flatMap(({ path }, at) => made[at]!.map(step => ({ path, step })))
  return send(requests, substitutes, writes, scope).catch((error: ZooKeeperError) => {
    // For a znode that was read as missing, the transaction's own create serves as the check.
    const wasMissing = checks.some(check => check.path === error.path && readOf(check) === 'absence')
    const creates = writes.filter(({ path, step }) => path === error.path && step.kind === 'create')
    if (error.code !== 'NODE_EXISTS' || !wasMissing || creates.length > 1) throw error
    return conflictAt(requests, error.path!)
  })
}

function conflictAt(requests: Requests, path: string): Conflict {
  return { conflictAt: requests.chroot.toServer(path), path }
}

async function send(
  requests: Requests,
  checks: readonly Step[],
  writes: readonly Step[],
  scope: CallScope,
): Promise<Conflict | undefined> {
  const steps = [...checks, ...writes]
  if (steps.length === 0) return undefined
  const paths = steps.map(({ path }) => path)
  try {
    await requests.multi(
      steps.map(({ step }) => step),
      paths,
      scope,
    )
    return undefined
  } catch (error) {
    if (!(error instanceof ZooKeeperError)) throw error
    const { code, index, outcome, path } = error
    if (index === undefined) throw error
    if (index < checks.length && (code === 'BAD_VERSION' || code === 'NO_NODE' || code === 'NODE_EXISTS'))
      return conflictAt(requests, paths[index]!)
    // Omit the index: it refers to steps that the application never sees.
    throw new ZooKeeperError(code, `transact: ${steps[index]!.step.kind} ${path}`, { path, outcome, cause: error })
  }
}
