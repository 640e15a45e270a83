/**
 * One pass of a sync: reads both sides, plans, and brings the target to the state of the source.
 *
 * - A file or znode that cannot be used changes nothing. The others are synced, unless there is a check.
 * - If the target changes between reading and writing, the pass restarts.
 * - An empty source changes nothing unless that is allowed: it may be a volume that is not mounted.
 */

import { basename, join } from 'node:path'
import { type ErrorCode, hasCode, messageIn, ZooKeeperError } from '../../model/errors.ts'
import { FileFault } from './file-fault.ts'
import { formatOf, jsonInFile } from './file-formats.ts'
import { isMissing } from './folder-listing.ts'
import { FolderRecord } from './folder-record.ts'
import { DANGLING, type FolderContent, type FolderSide, TargetChanged } from './folder-side.ts'
import { type Contents, type PlannedChange, planSync, recordAfter, type SyncPlan, type SyncRules } from './sync-plan.ts'
import type { TreeContent, TreeSide } from './tree-side.ts'

/** A znode or a file that a pass of `syncFolder` has created, changed or deleted. */
export interface FolderChange {
  readonly kind: 'created' | 'changed' | 'deleted'
  /** The znode. */
  readonly path: string
  readonly file: string
  /** The previous value. Undefined if there was none, or if it was not JSON. */
  readonly before: unknown
  /** Undefined if deleted. */
  readonly after: unknown
  /** It replaces a change that another program has made in the target since the last sync. */
  readonly overwrites: boolean
}

/** A file, znode or folder that could not be used. It has changed nothing. */
export interface FolderProblem {
  /** FILE_INVALID, FOLDER_UNREADABLE or SOURCE_EMPTY; otherwise the code with which the ensemble refused the write. */
  readonly code: ErrorCode
  /** Begins with the file, or with the znode if its data are at fault. */
  readonly message: string
  readonly file: string
  /** Counted from 1. Undefined if the problem has no position. */
  readonly line: number | undefined
  readonly column: number | undefined
}

/** What one pass of a sync has done, or would do. */
export interface FolderPass {
  readonly changes: readonly FolderChange[]
  readonly problems: readonly FolderProblem[]
  /** The target's znodes or files that another program has created or changed, and that stay as they are. */
  readonly kept: readonly string[]
  /** What the target lacks although nothing has failed: skipped files, and the first rounded number of a file. */
  readonly warnings: readonly Omit<FolderProblem, 'code'>[]
}

export function problemOf(error: unknown, file: string, subject = file): FolderProblem {
  const { line, column } = error instanceof FileFault ? error : { line: undefined, column: undefined }
  const isOurs = error instanceof ZooKeeperError
  const text = messageIn(error)
  return {
    code: isOurs ? error.code : 'FILE_INVALID',
    message: isOurs && text.includes(subject) ? text : `${subject}: ${text}`,
    file,
    line,
    column,
  }
}

const NOT_OURS = 'another program has written this file; move it away, or replace it with force (--force)'

const CONFLICTS_MAX = 20
const REFUSALS_MAX = 100
const conflicts = ['BAD_VERSION', 'NODE_EXISTS', 'NO_NODE', 'NOT_EMPTY'] as const

/** A missing target folder counts as empty. It is created with its first file. */
const NO_FOLDER: FolderContent = {
  listing: {
    state: '',
    folders: new Map(),
    files: new Map(),
    unreadable: new Map(),
    dangling: new Set(),
    skipped: new Map(),
  },
  contents: new Map(),
  faults: new Map(),
  warnings: new Map(),
}

/** Gets the changes of a pass before they go to the tree. If it rejects, the pass fails and writes nothing. */
export type ChangeCheck = (changes: readonly (FolderChange & Pick<PlannedChange, 'json'>)[]) => Promise<void>

interface FolderSyncOptions {
  readonly check?: ChangeCheck | undefined
  readonly direction: 'toTree' | 'toFolder'
  readonly dryRun: boolean
  readonly once: boolean
  readonly allowEmpty: boolean
  readonly force: boolean
  readonly prune: boolean
  readonly signal: AbortSignal | undefined
}

export class FolderSync {
  readonly #files: FolderSide
  readonly #tree: TreeSide
  readonly #options: FolderSyncOptions
  #isFirst = true
  /** The changes that this pass and earlier failed passes attempted. Some may have taken effect. */
  readonly #attempted = new Map<string, PlannedChange>()
  /** The state of the folder in the last pass. */
  state: string | undefined

  constructor(files: FolderSide, tree: TreeSide, options: FolderSyncOptions) {
    this.#files = files
    this.#tree = tree
    this.#options = options
  }

  async pass(): Promise<FolderPass> {
    for (let attempt = 1; ; attempt++) {
      const folder = await this.#readFolder()
      const tree = await this.#tree.read(this.#options.signal)
      try {
        const done = await this.#sync(folder, tree)
        this.state = folder.listing.state
        this.#isFirst = false
        return done
      } catch (error) {
        const isConflict = error instanceof TargetChanged || conflicts.some(code => hasCode(error, code))
        if (!isConflict || attempt === CONFLICTS_MAX) throw error
      }
    }
  }

  async #readFolder(): Promise<FolderContent> {
    try {
      return await this.#files.read()
    } catch (error) {
      if (this.#options.direction === 'toFolder' && isMissing(error)) return NO_FOLDER
      throw new ZooKeeperError('FOLDER_UNREADABLE', `${this.#files.root}: ${(error as Error).message}`, {
        cause: error,
      })
    }
  }

  async #sync(folder: FolderContent, tree: TreeContent): Promise<FolderPass> {
    const isToTree = this.#options.direction === 'toTree'
    const [from, to] = isToTree ? [folder, tree] : [tree, folder]
    this.#refuseEmpty(from.contents, to.contents)
    const problems = new Map([...from.faults].map(([name, fault]) => [name, this.#problem(name, fault)]))
    const warnings = new Map(from.warnings)
    const source = isToTree ? new Map(folder.contents) : asInFiles(tree.contents)
    for (const name of isToTree ? folder.listing.dangling : []) {
      source.set(name, undefined)
      if (tree.znodes.has(this.#tree.pathOf(name))) problems.set(name, this.#problem(name, DANGLING))
      else warnings.set(name, `skipped: ${DANGLING}`)
    }
    const refuse = (name: string, error: unknown): void => {
      source.set(name, undefined)
      problems.set(name, this.#problem(name, error, isToTree))
    }
    const mayWrite = () => this.#options.check === undefined || problems.size === 0
    const plan = isToTree
      ? await this.#writeTree(source, tree, refuse, mayWrite)
      : await this.#writeFiles(source, folder, refuse)
    for (const name of plan.blocked) problems.set(name, this.#problem(name, NOT_OURS, false))
    return {
      changes: this.#changesOf(plan).map(change => this.#reported(change)),
      problems: [...problems.values()],
      kept: plan.kept.map(name => (isToTree ? this.#tree.pathOf(name) : join(this.#files.root, name))),
      warnings: [...warnings].map(([name, cause]) => {
        const { code: _, ...warning } = this.#problem(name, cause)
        return warning
      }),
    }
  }

  #refuseEmpty(source: Contents, target: Contents): void {
    if (this.#options.allowEmpty || source.size > 0 || target.size === 0) return
    const { root: folder } = this.#files
    const [empty, full] = this.#options.direction === 'toTree' ? [folder, this.#tree.root] : [this.#tree.root, folder]
    const why = `${empty} has no configuration, and ${full} has ${target.size} configuration files`
    throw new ZooKeeperError('SOURCE_EMPTY', `${why}; allowEmpty (--allow-empty) would delete them`)
  }

  /** A single pass is a deployment. A sync that follows its folder starts again with each new leader. */
  get #rules(): SyncRules {
    const { direction, once, force, prune } = this.#options
    const isToTree = direction === 'toTree'
    return { writesAll: this.#isFirst && (once || force || !isToTree), overwrites: isToTree || force, prunes: prune }
  }

  async #writeTree(
    source: Contents,
    tree: TreeContent,
    refuse: (name: string, error: unknown) => void,
    mayWrite: () => boolean,
  ) {
    const read = await this.#tree.readRecord(this.#options.signal)
    const record = read.entriesFor(tree.znodes.get(this.#tree.root)?.stat.czxid)
    for (let refusals = 0; ; refusals++) {
      const plan = planSync(source, tree.contents, record, this.#rules)
      if (!mayWrite()) return { ...plan, changes: [] }
      if (plan.changes.length > 0)
        await this.#options.check?.(plan.changes.map(each => ({ ...this.#reported(each), json: each.json })))
      if (this.#options.dryRun) return plan
      this.#attempt(plan)
      try {
        const next = recordAfter(plan, record, [...source.keys(), ...tree.contents.keys()])
        await this.#tree.write(plan.changes, tree, { read, next }, this.#options.signal)
        return plan
      } catch (error) {
        const name = this.#tree.nameIn(error)
        const isConflict = conflicts.some(code => hasCode(error, code))
        if (name === undefined || isConflict || refusals === REFUSALS_MAX) throw error
        refuse(name, error)
      }
    }
  }

  async #writeFiles(source: Contents, folder: FolderContent, refuse: (name: string, error: unknown) => void) {
    const file = new FolderRecord(this.#files.root, this.#tree.root)
    const record = await file.read()
    const plan = planSync(source, folder.contents, record, this.#rules)
    if (this.#options.dryRun) return plan
    this.#attempt(plan)
    const done: PlannedChange[] = []
    const written = { ...plan, changes: done }
    try {
      for (const change of plan.changes) {
        try {
          await this.#files.write(change, folder.listing)
          done.push(change)
        } catch (error) {
          if (error instanceof TargetChanged) throw error
          refuse(change.name, error)
        }
      }
    } finally {
      await file.write(recordAfter(written, record, [...source.keys(), ...folder.contents.keys()]))
    }
    return written
  }

  #attempt({ changes }: SyncPlan): void {
    for (const change of changes) this.#attempted.set(change.name, change)
  }

  /** The changes of this pass, and those of failed ones that turn out to have taken effect. */
  #changesOf({ changes, equal }: SyncPlan): PlannedChange[] {
    for (const { name } of changes) this.#attempted.delete(name)
    const late = [...this.#attempted.values()].filter(
      ({ name, json }) => json !== undefined && equal.get(name) === json,
    )
    this.#attempted.clear()
    return [...late, ...changes]
  }

  #problem(name: string, error: unknown, isOfTree = this.#options.direction === 'toFolder'): FolderProblem {
    const file = join(this.#files.root, name)
    return problemOf(error, file, isOfTree ? this.#tree.pathOf(name) : file)
  }

  #reported({ kind, name, json, before, overwrites }: PlannedChange) {
    const parsed = (json: string | undefined): unknown => (json === undefined ? undefined : JSON.parse(json))
    const location = { path: this.#tree.pathOf(name), file: join(this.#files.root, name) }
    return { kind, ...location, before: parsed(before), after: parsed(json), overwrites }
  }
}

/** The values of znodes as their files give them back, so that a written file counts as equal. */
function asInFiles(contents: Contents): Map<string, string | undefined> {
  return new Map([...contents].map(([name, json]) => [name, json && jsonInFile(json, formatOf(basename(name))!)]))
}
