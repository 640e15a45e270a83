/** What one pass of a sync has done, or would do. */
import { type ErrorCode, ZooKeeperError } from '../../model/errors.js'
import { FileFault } from './file-fault.js'

export interface FolderChange {
  readonly kind: 'created' | 'changed' | 'deleted'
  /** The znode. */
  readonly path: string
  readonly file: string
  /** The previous value. Undefined if there was none, or if it was not JSON. */
  readonly before: unknown
  /** Undefined if deleted. */
  readonly after: unknown
  /** It replaces a change that another program has made in the target since the last pass. */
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

export interface FolderPass {
  readonly changes: readonly FolderChange[]
  readonly problems: readonly FolderProblem[]
  /** The target's znodes or files that another program has changed. They stay until the source changes too. */
  readonly kept: readonly string[]
}

export function problemOf(error: unknown, file: string, subject = file): FolderProblem {
  const { line, column } = error instanceof FileFault ? error : { line: undefined, column: undefined }
  const isOurs = error instanceof ZooKeeperError
  const text = error instanceof Error ? error.message : String(error)
  return {
    code: isOurs ? error.code : 'FILE_INVALID',
    message: isOurs && text.includes(subject) ? text : `${subject}: ${text}`,
    file,
    line,
    column,
  }
}
