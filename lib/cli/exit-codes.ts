/**
 * The exit codes, which show a script why a command failed. From 64 on, most are those of sysexits.h.
 * docs/reference/command-line.md has the same table.
 */
import { constants } from 'node:os'
import { type ErrorCode, ZooKeeperError } from '../model/errors.ts'
import { OutputFailed } from './output.ts'

const REFUSED = 6
export const USAGE = 64
export const UNAVAILABLE = 69
const INTERNAL = 70
const IO_FAILED = 74
export const TRY_AGAIN = 75
const OUTCOME_UNKNOWN = 76
export const LEASE_LOST = 79

export const exitCodes: readonly (readonly [exitCode: number, meaning: string, ...errors: ErrorCode[]])[] = [
  [0, 'done'],
  [1, 'the answer is no'],
  [2, 'the znode or its parent does not exist', 'NO_NODE'],
  [3, 'the znode exists already', 'NODE_EXISTS'],
  [4, 'the znode has another version', 'BAD_VERSION'],
  [5, 'the znode has children', 'NOT_EMPTY'],
  [REFUSED, 'refused for another reason, which the message names'],
  [USAGE, 'wrong arguments', 'BAD_ARGUMENTS', 'BAD_OPTIONS', 'INVALID_ACL'],
  [
    65,
    'the input is malformed or too large',
    'FILE_INVALID',
    'DATA_TOO_LARGE',
    'DATA_CORRUPT',
    'DATA_TOO_NEW',
    'BACKUP_TRUNCATED',
    'BACKUP_DAMAGED',
    'STORE_DAMAGED',
  ],
  [66, 'a file or folder cannot be read', 'FOLDER_UNREADABLE', 'SOURCE_EMPTY'],
  [
    UNAVAILABLE,
    'no server answers, or the session has ended',
    'CONNECTION_LOSS',
    'SESSION_EXPIRED',
    'CLOSED',
    'STORE_FAILED',
  ],
  [INTERNAL, 'an unexpected error', 'INTERNAL'],
  [IO_FAILED, 'the output cannot be written', 'STORAGE_FAILED'],
  [TRY_AGAIN, 'busy: try again later', 'OPERATION_TIMEOUT', 'THROTTLED_OP', 'OVERLOADED'],
  [OUTCOME_UNKNOWN, 'a write got no answer: it may have taken effect'],
  [
    77,
    'not allowed, or wrong credentials',
    'NO_AUTH',
    'AUTH_FAILED',
    'SESSION_CLOSED_REQUIRE_SASL_AUTH',
    'BACKUP_KEY_WRONG',
    'STORE_SECRET_WRONG',
  ],
  [LEASE_LOST, 'the lock or the leadership was lost', 'LEASE_LOST'],
]

export function exitCodeOf(error: unknown): number {
  if (error instanceof OutputFailed) return IO_FAILED
  if (!(error instanceof ZooKeeperError)) return INTERNAL
  if (error.outcome === 'unknown') return OUTCOME_UNKNOWN
  return exitCodes.find(([, , ...errors]) => errors.includes(error.code))?.[0] ?? REFUSED
}

/** The shell convention for a program killed by a signal: 130 for SIGINT. */
export function exitCodeOfSignal(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal]
}
