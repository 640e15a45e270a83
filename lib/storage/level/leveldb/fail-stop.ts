/**
 * Stops the store after its first failed write, sync or read (D2).
 * The state on disk is then unknown until the store is reopened. All components of a store share one FailStop.
 * This file also turns the errors of LevelDB and the file system into ZooKeeperErrors.
 */
import { errorChain, fieldOf, hasCode, messageIn, reasonIn, ZooKeeperError } from '../../../model/errors.ts'
import { InvariantViolation } from '../../../model/invariant.ts'

export class FailStop {
  #failure: ZooKeeperError | undefined

  get failed(): boolean {
    return this.#failure !== undefined
  }

  /** Throws STORAGE_FAILED after the first failure. */
  check(): void {
    if (this.#failure === undefined) return
    const why = `the store has stopped, reopen it: ${reasonIn(this.#failure)}`
    throw new ZooKeeperError('STORAGE_FAILED', why, { outcome: 'not-applied', cause: this.#failure })
  }

  /** Runs `work`. Its error stops the store, unless it is a bug of the caller or a refused read. */
  async run<T>(what: string, work: () => Promise<T>): Promise<T> {
    this.check()
    try {
      return await work()
    } catch (error) {
      throw this.fail(what, error)
    }
  }

  fail(what: string, error: unknown): unknown {
    const harmless = ['HISTORY_PURGED', 'HISTORY_CONFLICT', 'CLOSED'] as const
    if (error instanceof InvariantViolation || harmless.some(code => hasCode(error, code))) return error
    const failure = asStorageError(what, error)
    this.#failure ??= failure
    return failure
  }
}

export function asStorageError(what: string, error: unknown): ZooKeeperError {
  if (error instanceof ZooKeeperError) return error
  const cause = levelCause(error)
  // LevelDB reports EINVAL when it reads beyond the end of a truncated table.
  const cut = cause?.code === 'LEVEL_IO_ERROR' && /\.ldb: Invalid argument/.test(cause.message)
  const code = cut || cause?.code === 'LEVEL_CORRUPTION' ? 'DATA_CORRUPT' : 'STORAGE_FAILED'
  const why = cause?.message ?? reasonIn(error)
  return new ZooKeeperError(code, `${what}: ${why}`, { outcome: 'unknown', cause: error })
}

/** LevelDB's own error, which `classic-level` wraps when opening. */
export function levelCause(error: unknown): { readonly code: string; readonly message: string } | undefined {
  for (const each of errorChain(error)) {
    const code = fieldOf(each, 'code')
    if (typeof code === 'string' && code.startsWith('LEVEL_') && code !== 'LEVEL_DATABASE_NOT_OPEN')
      return { code, message: messageIn(each) }
  }
  return undefined
}
