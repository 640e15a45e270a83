/**
 * Examines LevelDB databases in a child process. Some damaged tables fail an assertion in LevelDB, which aborts the
 * process, and the examination must survive that.
 *
 * This file has both sides: `Examiner` in the parent, and the child's program. They exchange plain data.
 */

import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { Replica } from '../../core/replica.js'
import { reasonIn } from '../../model/errors.js'
import { type StateDigest, sameDigest } from '../../model/tree/digest.js'
import { sameZxid, ZERO } from '../../model/zxid.js'
import { type Database, ForeignDatabase, openDatabase, requireLabel } from '../../storage/level/leveldb/database.js'
import { levelCause } from '../../storage/level/leveldb/fail-stop.js'
import { Faults } from '../../storage/level/offline/examination-faults.js'
import { examineLog, type LogExamination, type TreePosition } from '../../storage/level/offline/log-examination.js'
import { examineTree, type TreeExamination } from '../../storage/level/offline/tree-examination.js'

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

export class Examiner {
  #child: ChildProcess | undefined
  #stderr = ''

  examine(task: TreeTask): Promise<ExaminedTree | Unreadable>
  examine(task: LogTask): Promise<ExaminedLog | Unreadable>
  async examine(task: Task): Promise<ExaminedTree | ExaminedLog | Unreadable> {
    this.#child ??= this.#start()
    const child = this.#child
    const listening = new AbortController()
    const { signal } = listening
    const ended = once(child, 'close', { signal }).then(([code, by]): Unreadable => {
      const cause = /Assertion .*/.exec(this.#stderr)?.[0] ?? this.#stderr.trim().split('\n').at(-1) ?? ''
      return {
        unreadable: `LevelDB ended the process that read it (${by ?? `code ${code}`}): ${cause.slice(0, 300)}`,
        aborted: true,
      }
    })
    const answered = once(child, 'message', { signal }).then(([answer]) => answer as Unreadable)
    child.send(task)
    const result = await Promise.race([answered, ended])
    listening.abort()
    await Promise.allSettled([answered, ended])
    if ('aborted' in result) this.#child = undefined
    return result
  }

  async close(): Promise<void> {
    const child = this.#child
    if (child === undefined) return
    this.#child = undefined
    // Not 'close': Node.js does not emit it after a disconnect() of this side.
    const exited = once(child, 'exit')
    child.disconnect()
    await exited
  }

  #start(): ChildProcess {
    this.#stderr = ''
    const program = fileURLToPath(import.meta.url)
    const child = fork(program, [CHILD], { stdio: ['ignore', 'ignore', 'pipe', 'ipc'] })
    child.stderr!.on('data', (chunk: Buffer) => {
      this.#stderr = (this.#stderr + chunk.toString()).slice(-2000)
    })
    return child
  }
}

async function perform(task: Task): Promise<ExaminedTree | ExaminedLog | Unreadable> {
  let database: Database
  try {
    database = await openDatabase(task.copy, false)
  } catch (error) {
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
    return error instanceof ForeignDatabase ? "another directory's" : 'damaged'
  }
}

if (process.send !== undefined && process.argv[2] === CHILD) {
  process.on('message', async (task: Task) => {
    const result = await perform(task).catch((error: unknown): Unreadable => ({ unreadable: reasonIn(error) }))
    process.send!(result)
  })
}
