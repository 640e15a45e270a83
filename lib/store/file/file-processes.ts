/**
 * Proves the end of a process on this host by locks of the operating system: those of a data directory, which hold
 * between threads, processes and containers.
 * - A process locks the folder `ID`, and then names the inode of the locked file in it. A free lock is a proof only if
 *   that is still the file. So a deleted or copied folder proves nothing, and its process locks a new one.
 * - A free lock proves nothing if its process has another mount, which may keep its locks to itself. That process is
 *   asked instead, and counts as running until it has been silent for long (life-signs.ts).
 * - An empty file `ID.ended` replaces the folder of an ended process. Those that were last asked for are kept.
 */
import { randomInt, randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readdir, readFile, stat, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import { systemClock } from '../../platform/clock.ts'
import {
  removeFile,
  removeFolder,
  syncDirectory,
  unlessMissing,
  writeDurably,
} from '../../platform/files/durable-file.ts'
import type { FileLock } from '../../platform/files/file-lock.ts'
import { HELD, lockDirectory } from '../../storage/level/directory/directory-lock.ts'
import { isLockId, newLockId } from '../lock-id.ts'
import type { ProcessRegistry, ProcessState } from '../store.ts'
import {
  answerQuestions,
  answersTooLate,
  checkAfterStalls,
  type LifeSign,
  Questions,
  type StallCheck,
} from './life-signs.ts'
import { type ProcessPlace, placeOf } from './process-place.ts'

/** The folder of the locks in a store's directory. */
export const PROCESSES = 'vivarium.processes'
const ENDED = '.ended'
const INODE = 'inode'
/** At twice this many, the older half is removed. */
const ENDED_KEPT = 128
/** A new process looks at this many others, so that crashes leave fewer folders than starts remove. */
const SWEPT = 2
/** After this time, a folder without a valid inode belongs to no process that is registering. */
const ABANDONED_MS = 3_600_000

export interface FileProcessesOptions {
  /** Tells a file from its copies, and from the same file on another mount, without blanks. Then no place is needed. */
  readonly identify?: (file: string) => Promise<string>
  readonly place?: (directory: string) => Promise<ProcessPlace>
  readonly now?: () => number
}

export class FileProcesses implements ProcessRegistry {
  readonly ownEnd: StallCheck
  readonly #root: string
  readonly #identify: (file: string) => Promise<string>
  readonly #placeOf: FileProcessesOptions['place']
  readonly #questions: Questions
  readonly #own = new Map<string, FileLock | undefined>()
  readonly #stopAnswers: (() => void)[] = []
  #place: ProcessPlace | undefined
  #isClosed = false
  /** The changes of the own locks run one at a time. */
  #last: Promise<unknown> = Promise.resolve()

  constructor(directory: string, { identify, place = placeOf, now = systemClock().now }: FileProcessesOptions = {}) {
    this.#root = directory
    this.#identify = identify ?? inodeOf
    this.#placeOf = identify === undefined ? place : undefined
    this.#questions = new Questions(now)
    const isMarked = (id: string) => answersTooLate(join(directory, id)) || existsSync(join(directory, id + ENDED))
    this.ownEnd = checkAfterStalls(() => this.#own.keys().some(isMarked), now)
  }

  register(): Promise<string> {
    return this.hold(newLockId())
  }

  /** Takes the lock of `id`, unless this object has it and its folder is intact. Resolves with `id`. */
  hold(id: string): Promise<string> {
    return this.#inTurn(async () => {
      if (this.#isClosed) throw new Error('the store is closed')
      const isNew = !this.#own.has(id)
      if (isNew && this.#placeOf) this.#stopAnswers.push(answerQuestions(join(this.#root, id), this.ownEnd))
      await this.#keepLocked(id)
      if (isNew) await this.#sweep(id)
      return id
    })
  }

  async stateOf(id: string): Promise<ProcessState> {
    if (!isLockId(id)) return 'missing'
    if (this.#own.has(id)) return 'running'
    const state = await this.#look(id).catch(unlessUnreadable)
    // Another process may have found the end first.
    const ended = join(this.#root, id + ENDED)
    if (!(await stat(ended).catch(unlessMissing))) return state ?? 'missing'
    // A record still names this process, so the many ends of a crash loop must not evict its proof.
    const { mtime } = await stat(this.#root)
    await utimes(ended, mtime, mtime).catch(unlessUnreadable)
    return 'ended'
  }

  /** Whether the lock of a process can be taken, also if that proves nothing. */
  async looksFree(id: string): Promise<boolean> {
    if ((await this.stateOf(id)) === 'ended') return true
    if (!(await this.#differs(id, 'locks').catch(unlessUnreadable))) return false
    return (await this.#tryLock(id, false).catch(unlessUnreadable)) === 'ended'
  }

  /** Whether a process in another network holds its lock, or has just answered. */
  async runsInOtherNetwork(id: string): Promise<boolean> {
    if (!(await this.#differs(id, 'network'))) return false
    const sign = await this.signOf(id)
    return sign === undefined || sign === 'silent' ? (await this.stateOf(id)) === 'running' : sign === 'answered'
  }

  /** Asks a process on another mount. Undefined for any other. */
  async signOf(id: string): Promise<LifeSign | undefined> {
    if (!(await this.#differs(id, 'locks'))) return undefined
    return this.#questions.ask(join(this.#root, id)).catch(unlessMissing)
  }

  /** Whether a process on another mount is silent, and will give up if it wakes. */
  async staysSilent(id: string): Promise<boolean> {
    if ((await this.signOf(id)) !== 'silent') return false
    return (await this.#questions.staysSilent(join(this.#root, id)).catch(unlessMissing)) === true
  }

  /** Writes down an end of which the caller has other evidence. */
  end(id: string): Promise<'ended'> {
    return this.#markEnded(id, undefined)
  }

  /**
   * Writes down an end for each lock that is a copy. Call it only for a store that no other host uses: the process of a
   * copied lock then runs on the original store, or not at all.
   */
  async endCopies(): Promise<void> {
    for (const id of ((await readdir(this.#root).catch(unlessMissing)) ?? []).filter(isLockId)) {
      // A process that is registering has no mark yet.
      const mark = await readFile(join(this.#root, id, INODE), 'utf8').catch(unlessMissing)
      // Another mount may give the same file another inode.
      if (mark && (await this.#markOf(id)) === undefined && !(await this.#differs(id, 'locks'))) await this.end(id)
    }
  }

  /** The ids of the other processes that may hold a lock. */
  async others(): Promise<string[]> {
    const entries = (await readdir(this.#root).catch(unlessMissing)) ?? []
    return entries.filter(entry => isLockId(entry) && !this.#own.has(entry))
  }

  /** Locks a new folder if the own one has been deleted or replaced. */
  repair(): Promise<void> {
    return this.#inTurn(async () => {
      for (const id of this.#own.keys()) await this.#keepLocked(id)
    })
  }

  close(): Promise<void> {
    this.#isClosed = true
    return this.#inTurn(async () => {
      for (const stop of this.#stopAnswers.splice(0)) stop()
      const own = [...this.#own]
      this.#own.clear()
      await Promise.all(own.map(([id, lock]) => this.#markEnded(id, lock).catch(unlessMissing)))
    })
  }

  async #keepLocked(id: string): Promise<void> {
    const lock = this.#own.get(id)
    if (lock !== undefined && (await this.#markOf(id)) !== undefined) return
    if (lock !== undefined) {
      await removeFolder(join(this.#root, id))
      this.#own.set(id, undefined)
      await lock.release()
    }
    await this.#lock(id)
    // A process that does not see this lock has written down an end, which would mislead those that do.
    if (lock !== undefined) await removeFile(join(this.#root, id + ENDED))
  }

  async #lock(id: string): Promise<void> {
    const folder = join(this.#root, id)
    const lock = await lockDirectory(folder)
    if (lock === undefined) throw new Error(`another process has locked ${folder}`)
    this.#own.set(id, lock)
    const place = await this.#ownPlace()
    const mark = [await this.#inodeOf(id), randomUUID(), ...(place ? [place.locks, place.network] : [])]
    await writeDurably(join(folder, INODE), Buffer.from(mark.join(' ')))
    // The proof must also hold after a power cut.
    await Promise.all([join(folder, 'lock'), folder, this.#root, join(this.#root, '..')].map(syncDirectory))
  }

  async #look(id: string): Promise<ProcessState> {
    const sign = await this.signOf(id)
    if (sign === undefined) return this.#tryLock(id)
    const state = sign === 'silent' ? await this.#tryLock(id, false) : 'running'
    if (state !== 'ended') return state
    return (await this.#questions.staysSilent(join(this.#root, id))) ? this.#markEnded(id, undefined) : 'running'
  }

  /** False for a process that has named no place. */
  async #differs(id: string, part: keyof ProcessPlace): Promise<boolean> {
    if (this.#placeOf === undefined || !isLockId(id)) return false
    const mark = await readFile(join(this.#root, id, INODE), 'utf8').catch(unlessMissing)
    const [, , locks, network] = mark?.split(' ') ?? []
    return network !== undefined && { locks, network }[part] !== (await this.#ownPlace())![part]
  }

  async #ownPlace(): Promise<ProcessPlace | undefined> {
    this.#place ??= await this.#placeOf?.(this.#root)
    return this.#place
  }

  async #tryLock(id: string, isProof = true): Promise<ProcessState> {
    const mark = await this.#markOf(id)
    if (mark === undefined) return 'missing'
    const folder = join(this.#root, id)
    let lock: FileLock | undefined
    try {
      lock = await lockDirectory(folder)
    } catch (error) {
      // Another process may be removing the folder.
      if ((await this.#markOf(id)) === mark) throw error
      return 'missing'
    }
    if (lock === undefined) return 'running'
    // With another mark, this lock is on a folder that the process has replaced meanwhile.
    const isSame = (await this.#markOf(id)) === mark
    if (isSame && isProof) return this.#markEnded(id, lock)
    await lock.release()
    return isSame ? 'ended' : 'missing'
  }

  async #markEnded(id: string, lock: FileLock | undefined): Promise<'ended'> {
    try {
      await writeDurably(join(this.#root, id + ENDED), Buffer.alloc(0))
      await syncDirectory(this.#root)
    } finally {
      await lock?.release()
    }
    // Another process may be locking it. A later sweep then removes it.
    await removeFolder(join(this.#root, id)).catch(() => {})
    return 'ended'
  }

  /** The text of the file `inode`, which differs for each lock. Undefined unless it names the file that is there. */
  async #markOf(id: string): Promise<string | undefined> {
    const both = Promise.all([readFile(join(this.#root, id, INODE), 'utf8'), this.#inodeOf(id)])
    return both.then(([mark, inode]) => (mark.startsWith(`${inode} `) ? mark : undefined), unlessMissing)
  }

  #inodeOf(id: string): Promise<string> {
    return this.#identify(join(this.#root, id, HELD))
  }

  async #sweep(own: string): Promise<void> {
    const timeOf = async (entry: string) => (await stat(join(this.#root, entry)).catch(unlessMissing))?.mtimeMs ?? 0
    const entries = await readdir(this.#root)
    const others = entries.filter(entry => isLockId(entry) && entry !== own)
    for (let count = 0; count < SWEPT && others.length > 0; count++) {
      const id = others.splice(randomInt(others.length), 1)[0]!
      const state = await this.stateOf(id)
      if (state === 'ended' || (state === 'missing' && (await timeOf(own)) - (await timeOf(id)) > ABANDONED_MS))
        await removeFolder(join(this.#root, id)).catch(() => {}) // as in #markEnded
    }
    const ended = entries.filter(entry => entry.endsWith(ENDED))
    if (ended.length < 2 * ENDED_KEPT) return
    const timed = await Promise.all(ended.map(async entry => ({ entry, time: await timeOf(entry) })))
    for (const { entry } of timed.sort((a, b) => b.time - a.time).slice(ENDED_KEPT))
      await removeFile(join(this.#root, entry))
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#last.then(work)
    this.#last = result.catch(() => {}) // its caller gets the error
    return result
  }
}

async function inodeOf(file: string): Promise<string> {
  return String((await stat(file, { bigint: true })).ino)
}

/** For `catch`. The files of a process that ran as another user must not stop this one. */
function unlessUnreadable(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'EACCES' && error.code !== 'EPERM') unlessMissing(error)
}
