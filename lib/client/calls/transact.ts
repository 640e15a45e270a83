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

export interface TransactOptions extends CallOptions {
  /** How often the function may run before the call rejects with BAD_VERSION. @default 100 */
  readonly attemptsMax?: number | undefined
}
const ATTEMPTS_MAX = 100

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
  return updates.compete(undefined, undefined, scope, async patiently => {
    attempts += 1
    const done = new ReadsAndWrites(requests, scope)
    const attempt = await run(done, () => patiently(Promise.resolve(decide(new TransactionView(done, codec)))), scope)
    if ('lostAt' in attempt && attempts >= attemptsMax) {
      const why = `transact: ${attempts} attempts, each outdated by other writes, at last to ${attempt.path}`
      throw new ZooKeeperError('BAD_VERSION', why, { path: attempt.path })
    }
    return attempt
  })
}

/** The znode that another client has changed. `path` is the client's path, `lostAt` the server's. */
interface Lost {
  readonly lostAt: string
  readonly path: string
}

async function run<R>(
  done: ReadsAndWrites,
  decide: () => Promise<R>,
  scope: CallScope,
): Promise<{ readonly result: R } | Lost> {
  let result: R
  try {
    result = await decide()
  } catch (error) {
    done.over = true
    if (error instanceof ZooKeeperError && isTransient(error.code)) throw error
    const lost = await commit(done, [], scope).catch(() => undefined)
    if (lost === undefined) throw error
    return lost
  }
  done.over = true
  return (await commit(done, done.writes, scope)) ?? { result }
}

/** Returns the conflict, or undefined if the writes were committed. */
async function commit(done: ReadsAndWrites, writes: readonly Step[], scope: CallScope): Promise<Lost | undefined> {
  const { requests, checks } = done
  try {
    return await send(requests, checks, writes, scope)
  } catch (error) {
    if (!requests.mayLackZxidChecks || !hasCode(error, 'UNIMPLEMENTED')) throw error
    return commitByVersions(done, writes, scope)
  }
}

async function commitByVersions(
  { requests, checks }: ReadsAndWrites,
  writes: readonly Step[],
  scope: CallScope,
): Promise<Lost | undefined> {
  const readOf = ({ step }: Step) => (step as CheckRequest).read?.of
  // An absence check creates a child, so it must come after the checks of child lists.
  const sorted = [...checks].sort((a, b) => Number(readOf(a) === 'absence') - Number(readOf(b) === 'absence'))
  const made = await new VersionChecks(requests, scope).stepsFor(
    sorted.map(({ step }) => step as CheckRequest),
    writes.map(({ step }) => step),
  )
  const outdated = sorted[made.indexOf(undefined)]
  if (outdated !== undefined) return lostAt(requests, outdated.path)
  const standIns = sorted.flatMap(({ path }, at) => made[at]!.map(step => ({ path, step })))
  return send(requests, standIns, writes, scope).catch((error: ZooKeeperError) => {
    // For a znode that was read as missing, the transaction's own create serves as the check.
    const wasMissing = checks.some(check => check.path === error.path && readOf(check) === 'absence')
    const creates = writes.filter(({ path, step }) => path === error.path && step.kind === 'create')
    if (error.code !== 'NODE_EXISTS' || !wasMissing || creates.length > 1) throw error
    return lostAt(requests, error.path!)
  })
}

function lostAt(requests: Requests, path: string): Lost {
  return { lostAt: requests.serverPath(path), path }
}

async function send(
  requests: Requests,
  checks: readonly Step[],
  writes: readonly Step[],
  scope: CallScope,
): Promise<Lost | undefined> {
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
      return lostAt(requests, paths[index]!)
    // Omit the index: it refers to steps that the application never sees.
    throw new ZooKeeperError(code, `transact: ${steps[index]!.step.kind} ${path}`, { path, outcome, cause: error })
  }
}
