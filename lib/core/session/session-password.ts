/**
 * The password of a session also says whose session it is, so the replicated table needs no further field.
 * Its layout is the secret, `process=NAME`, `author=NAME` and the lock id. The byte 255 ends each name.
 * Only an embedded session has a process or a lock id. The API does not reveal its password.
 */

/** The length of the random part of every password. */
export const SECRET_BYTES = 16

/** The author of a session by which a member changes the member list. No application uses such a session. */
export const MEMBER_CHANGE_AUTHOR = 'a change of the members'

const [encoder, decoder] = [new TextEncoder(), new TextDecoder()]
const PROCESS = encoder.encode('process=')
const AUTHOR = encoder.encode('author=')
/** UTF-8 never has this byte. */
const END = 0xff

interface Owner {
  /** The name of the process in its store (S16). */
  readonly processName?: string | undefined
  /** For the znode history. */
  readonly author?: string | undefined
  /** Of its data directory (S14). */
  readonly lockId?: Uint8Array | undefined
}

export function sessionPassword(secret: Uint8Array, { processName, author, lockId }: Owner): Uint8Array {
  return Uint8Array.from([...secret, ...field(PROCESS, processName), ...field(AUTHOR, author), ...(lockId ?? [])])
}

export function processOf(password: Uint8Array): string | undefined {
  return nameAt(password, PROCESS, SECRET_BYTES)
}

export function authorOf(password: Uint8Array): string | undefined {
  return nameAt(password, AUTHOR, skip(password, PROCESS, SECRET_BYTES))
}

/** Empty if it has none. */
export function lockIdIn(password: Uint8Array): Uint8Array {
  return password.subarray(skip(password, AUTHOR, skip(password, PROCESS, SECRET_BYTES)))
}

function field(prefix: Uint8Array, name: string | undefined): number[] {
  return name === undefined ? [] : [...prefix, ...encoder.encode(name), END]
}

function nameAt(password: Uint8Array, prefix: Uint8Array, at: number): string | undefined {
  const next = skip(password, prefix, at)
  return next === at ? undefined : decoder.decode(password.subarray(at + prefix.length, next - 1))
}

/** Where the next field begins. That is `at` if this one is absent. */
function skip(password: Uint8Array, prefix: Uint8Array, at: number): number {
  return prefix.every((byte, index) => password[at + index] === byte) ? Math.max(at, password.indexOf(END, at) + 1) : at
}
