/** Tells a full store from other failures. Older backups are deleted because of it, so a rate limit must not count. */
import { errorChain } from '../../model/errors.ts'

/** Of file systems, PostgreSQL and SQLite. */
const CODES: readonly unknown[] = ['ENOSPC', 'EDQUOT', '53100', 'SQLITE_FULL']
const INSUFFICIENT_STORAGE = 507
const BUSY: readonly unknown[] = [409, 429, 503]
/** Kubernetes and most S3 servers answer 400, 403 or 500, so only their text tells. */
const FULL =
  /exceeded quota|over quota|(quota|space|storage cap) ?(is )?(exceeded|reached)|no (space|room)\b|(disk|storage|store|bucket|quota) ?(is )?full\b/i
const RATE = /rate (limit|quota|exceeded)|request rate|per (second|minute|hour|day)/i

interface Failure extends Error {
  readonly code?: unknown
  readonly syscall?: unknown
  readonly status?: unknown
  readonly statusCode?: unknown
}

export function isLackOfRoom(error: unknown): boolean {
  const chain = causesOf(error)
  const status = statusOf(error)
  if (status === INSUFFICIENT_STORAGE || chain.some(({ code }) => CODES.includes(code))) return true
  const text = chain.map(({ name, message }) => `${name} ${message}`).join()
  return !BUSY.includes(status) && FULL.test(text) && !RATE.test(text)
}

/** Whether a disk of this machine is full. The code alone does not tell: an adapter may use it for any store. */
export function isOfLocalDisk(error: unknown): boolean {
  return causesOf(error).some(
    ({ code, syscall }) => (CODES.includes(code) && syscall !== undefined) || code === 'SQLITE_FULL',
  )
}

/** The HTTP status in an error or one of its causes. */
export function statusOf(error: unknown): number | undefined {
  return causesOf(error)
    .map(({ status, statusCode }) => status ?? statusCode)
    .find(each => typeof each === 'number')
}

export function causesOf(error: unknown): Failure[] {
  return errorChain(error).map(each => Object(each))
}
