/**
 * The id of a process whose end a file lock proves: `PID-RANDOM`.
 * A zero before the pid says that the application's thread has the lock, so a free lock also proves that its leases
 * have ended. In a record of release 0.4, an id has no such zero.
 */
import { randomBytes } from 'node:crypto'

/** @param group up to eight hexadecimal digits, with which RANDOM begins */
export function newLockId(group = ''): string {
  return `0${process.pid % 1e9}-${group}${randomBytes(8).toString('hex').slice(group.length)}`
}

export function isLockId(id: string): boolean {
  return /^\d{1,10}-[\da-f]{16}$/.test(id)
}

/**
 * Whether the state `missing` says anything about the process `other`, as it does among pods.
 * @param own the id of the process that asks; empty if it has none
 */
export function knowsAbsence(own: string, other: string): boolean {
  return own !== '' && !isLockId(own) && !isLockId(other)
}
