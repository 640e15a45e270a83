/**
 * The faults found in a database. All are counted, and the first few are described.
 * Data of a later version count too, and `tooNew` names the first of them.
 * The list is plain data, so that it can pass between processes.
 */
import { hasCode, reasonIn, ZooKeeperError } from '../../../model/errors.ts'
import { levelCause } from '../leveldb/fail-stop.ts'

const NAMED_MAX = 5

export interface FaultList {
  readonly count: number
  readonly named: readonly string[]
  /** The first data that are intact, but of a version that this release does not know. */
  readonly tooNew: string | undefined
}

/** Whether this machine has failed: it lacks memory, space, descriptors or a permission, or a read has failed. */
export function isOfMachine(error: unknown): boolean {
  const level = levelCause(error)
  // LevelDB reports EINVAL when it reads beyond the end of a truncated table.
  if (level !== undefined)
    return level.code === 'LEVEL_IO_ERROR' && !/no such file|cannot find|\.ldb: Invalid argument/i.test(level.message)
  if (!(error instanceof Error)) return false
  const { code, syscall } = error as NodeJS.ErrnoException
  if (syscall !== undefined) return code !== 'ENOENT'
  const lacksMemory =
    /allocation failed|failed to allocate|maximum size exceeded/i.test(error.message) &&
    !(error instanceof ZooKeeperError)
  return lacksMemory || code === 'STORAGE_FAILED' || isOfMachine(error.cause)
}

export class Faults implements FaultList {
  count = 0
  readonly named: string[] = []
  tooNew: string | undefined

  /** Throws `error` if it says nothing about the data. */
  add(what: string, error: unknown): void {
    if (isOfMachine(error)) throw error
    const why = levelCause(error)?.message ?? reasonIn(error)
    if (hasCode(error, 'DATA_TOO_NEW')) this.tooNew ??= `${what}: ${why}`
    this.count++
    if (this.named.length < NAMED_MAX) this.named.push(why.startsWith(what) ? why : `${what}: ${why}`)
  }

  check(what: string, work: () => void): void {
    try {
      work()
    } catch (error) {
      this.add(what, error)
    }
  }

  async during<T>(what: string, work: () => Promise<T>): Promise<T | undefined> {
    try {
      return await work()
    } catch (error) {
      this.add(what, error)
      return undefined
    }
  }
}
