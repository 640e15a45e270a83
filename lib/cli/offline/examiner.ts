/**
 * Examines LevelDB databases in a child process. Some damaged tables fail an assertion in LevelDB, which aborts the
 * process, and the examination must survive that.
 *
 * Any other end of the child, and any failure of this machine, is an error and says nothing about the data.
 * This file has both sides: `Examiner` in the parent, and the child's program. They exchange plain data.
 */

import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { Replica } from '../../core/replica.ts'
import { reasonIn, ZooKeeperError } from '../../model/errors.ts'
import { type StateDigest, sameDigest } from '../../model/tree/digest.ts'
import { sameZxid, ZERO } from '../../model/zxid.ts'
import { type Database, ForeignDatabase, openDatabase, requireLabel } from '../../storage/level/leveldb/database.ts'
import { levelCause } from '../../storage/level/leveldb/fail-stop.ts'
import { Faults, isOfMachine } from '../../storage/level/offline/examination-faults.ts'
import { examineLog, type LogExamination, type TreePosition } from '../../storage/level/offline/log-examination.ts'
import { examineTree, type TreeExamination } from '../../storage/level/offline/tree-examination.ts'

const CHILD = '--examine-for-parent'

/** A database that could not be read. */
export interface Unreadable {
  readonly unreadable: string
  /** LevelDB aborted the process that opened it. */
  readonly aborted?: true
}

/** The directory that a database belongs to, by its label. Undefined if the identity of this directory is unknown. */
export type Label = 'own' | "another directory's" | 'damaged' | undefined

export interface ExaminedTree extends TreeExamination {
  readonly label: Label
  /** Recomputed from the tree. */
  readonly digest?: StateDigest
  /** There is no fault and the digest matches, so the tree is exactly the state of its checkpoint. */
  readonly whole: boolean
}

export interface ExaminedLog extends LogExamination {
  readonly label: Label
}

type TreeTask = { readonly name: 'tree'; readonly copy: string; readonly incarnation: string | undefined }
type LogTask = Omit<TreeTask, 'name'> & { readonly name: 'log'; readonly tree: TreePosition | undefined }
type Task = TreeTask | LogTask

/** The child's answer when it could not do its task. */
interface Failed {
  readonly failed: string
}

/** The signals of a crash in native code. */
const CRASHES: readonly unknown[] = ['SIGABRT', 'SIGSEGV', 'SIGBUS']

export class Examiner {
  #child: ChildProcess | undefined
  #stderr = ''

  /**
   * @param isDamaged a file of the database fails its checksums, so LevelDB may crash on it
   * Rejects with STORAGE_FAILED if the database could not be examined.
   */
  examine(task: TreeTask, isDamaged: boolean): Promise<ExaminedTree | Unreadable>
  examine(task: LogTask, isDamaged: boolean): Promise<ExaminedLog | Unreadable>
  async examine(task: Task, isDamaged: boolean): Promise<ExaminedTree | ExaminedLog | Unreadable> {
    const result = await this.#ask(task, isDamaged).catch((error): Failed => ({ failed: reasonIn(error) }))
    if (!('failed' in result)) return result
    await this.close()
    const why = `the ${task.name} was not examined, so nothing is known about the data: ${result.failed}`
    throw new ZooKeeperError('STORAGE_FAILED', why)
  }

  async close(): Promise<void> {
    const child = this.#child
    this.#child = undefined
    if (!child?.connected || child.pid === undefined) return
    // Not 'close': Node.js does not emit it after a disconnect() of this side.
    const exited = once(child, 'exit')
    child.disconnect()
    await exited
  }

  async #ask(task: Task, isDamaged: boolean): Promise<Unreadable | Failed> {
    if (!this.#child?.connected) this.#child = this.#start()
    const child = this.#child
    const listening = new AbortController()
    const { signal } = listening
    const ended = once(child, 'close', { signal }).then(([code, by]) => this.#explain(code, by, isDamaged))
    const answered = once(child, 'message', { signal }).then(([answer]) => answer as Unreadable | Failed)
    try {
      // A failed send is followed by 'close', which has the cause.
      child.send?.(task, () => undefined)
      return await Promise.race([answered, ended])
    } finally {
      listening.abort()
      await Promise.allSettled([answered, ended])
    }
  }

  #explain(code: number | null, by: string | null, isDamaged: boolean): Unreadable | Failed {
    const lines = this.#stderr.trim().split('\n')
    const how = `(${by ?? `code ${code}`})`
    const lack = lines.find(line => /out of memory|bad_alloc/i.test(line))
    const assertion = /Assertion .*/.exec(
      lines.find(line => /leveldb.*Assertion|Assertion.*leveldb/.test(line)) ?? '',
    )?.[0]
    if (lack === undefined && (assertion !== undefined || (isDamaged && CRASHES.includes(by)))) {
      const cause = (assertion ?? lines.at(-1)!).slice(0, 300)
      return { unreadable: `LevelDB ended the process that read it ${how}: ${cause}`, aborted: true }
    }
    const cause = lack ?? lines.find(line => /^\w*Error\b/.test(line)) ?? lines.at(-1)!
    return { failed: `the process that reads it has ended ${how}${cause && `: ${cause.slice(0, 300)}`}` }
  }

  #start(): ChildProcess {
    this.#stderr = ''
    const program = fileURLToPath(import.meta.url)
    const child = fork(program, [CHILD], { stdio: ['ignore', 'ignore', 'pipe', 'ipc'] })
    child.stderr?.on('data', (chunk: Buffer) => {
      this.#stderr = (this.#stderr + chunk.toString()).slice(-20_000)
    })
    return child
  }
}

async function perform(task: Task): Promise<ExaminedTree | ExaminedLog | Unreadable> {
  let database: Database
  try {
    database = await openDatabase(task.copy, false)
  } catch (error) {
    if (isOfMachine(error)) throw error
    const why = levelCause(error)?.message ?? reasonIn((error as Error).cause ?? error)
    return { unreadable: why.replaceAll(task.copy, task.name) }
  }
  try {
    const result = task.name === 'tree' ? await tree(task, database) : await log(task, database)
    return JSON.parse(JSON.stringify(result).replaceAll(task.copy, task.name))
  } finally {
    await database.close()
  }
}

async function tree({ incarnation }: TreeTask, database: Database): Promise<ExaminedTree> {
  const label = await labelIn(database, incarnation, 'tree')
  const { examination, image } = await examineTree(database)
  if (image === undefined) return { ...examination, label, whole: false }
  const intact = examination.faults.count === 0
  const faults = new Faults()
  const digest = await faults.during('the tree', async () => Replica.from(image).digest)
  // A new store has no digest yet, and must be empty.
  const whole =
    digest !== undefined && (sameZxid(image.zxid, ZERO) ? examination.znodes === 0 : sameDigest(digest, image.digest))
  const all = { count: examination.faults.count + faults.count, named: [...examination.faults.named, ...faults.named] }
  const result = { ...examination, faults: { ...examination.faults, ...all }, label, whole: intact && whole }
  return digest === undefined ? result : { ...result, digest }
}

async function log({ incarnation, tree }: LogTask, database: Database): Promise<ExaminedLog> {
  return { label: await labelIn(database, incarnation, 'log'), ...(await examineLog(database, tree)) }
}

async function labelIn(database: Database, incarnation: string | undefined, name: 'log' | 'tree'): Promise<Label> {
  if (incarnation === undefined) return undefined
  try {
    await requireLabel(database, incarnation, name)
    return 'own'
  } catch (error) {
    if (isOfMachine(error)) throw error
    return error instanceof ForeignDatabase ? "another directory's" : 'damaged'
  }
}

if (process.send !== undefined && process.argv[2] === CHILD) {
  process.on('message', async (task: Task) => {
    const result = await perform(task).catch((error: unknown): Unreadable | Failed =>
      isOfMachine(error) ? { failed: levelCause(error)?.message ?? reasonIn(error) } : { unreadable: reasonIn(error) },
    )
    process.send!(result)
  })
}
