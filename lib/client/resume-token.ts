/**
 * Resume tokens of change feeds: text that an application keeps, and gives back to go on from there.
 *
 * - A token names a transaction by zxid and time, so that one of another ensemble is noticed.
 * - It holds for the path that it was made for. A checksum notices damage.
 * Before and after: changes.ts.
 */
import { ZooKeeperError } from '../model/errors.js'
import { type Zxid, zxid } from '../model/zxid.js'

export interface Position {
  readonly zxid: Zxid
  /** The leader's wall clock in milliseconds. 0 if it is not known. */
  readonly time: number
}

const FNV_START = 0x811c9dc5
const DIGITS = [...'0123456789abcdefghijklmnopqrstuvwxyz']
const LAYOUT = /^v1-([0-9a-f]{1,8})-([0-9a-f]{1,8})-([0-9a-z]{1,11})-([0-9a-z]{1,7})-([0-9a-z]{1,7})$/

/** Makes and reads the tokens of one feed. */
export class ResumeTokens {
  readonly #path: string
  readonly #scope: string
  /** The text around the counter. Transactions of one millisecond share it. */
  #frame: { readonly epoch: number; readonly time: number; readonly head: string; readonly tail: string } | undefined

  /** @param path the replica's */
  constructor(path: string, recursive: boolean) {
    this.#path = path
    this.#scope = checksum(`${recursive ? 'subtree' : 'znode'} ${path}`)
  }

  make({ zxid: { epoch, counter }, time }: Position): string {
    if (epoch !== this.#frame?.epoch || time !== this.#frame.time)
      this.#frame = { epoch, time, head: `v1-${epoch.toString(16)}-`, tail: `-${base36(time)}-${this.#scope}` }
    const { head, tail } = this.#frame
    const middle = digitsOf(counter, 16)
    return `${head}${middle}${tail}-${base36(mix(mix(mix(FNV_START, head), middle), tail))}`
  }

  /** Ignores white space around the token, as from a file. Throws INVALID_TOKEN. */
  read(given: string): Position {
    const token = given.trim()
    const [, epoch, counter, time, scope, sum] = LAYOUT.exec(token) ?? []
    if (sum === undefined || checksum(token.slice(0, token.lastIndexOf('-'))) !== sum)
      throw invalidToken('it is damaged, or no token', this.#path)
    if (scope !== this.#scope) throw invalidToken('it was made for another path, or another `recursive`', this.#path)
    return { zxid: zxid(Number.parseInt(epoch!, 16), Number.parseInt(counter!, 16)), time: Number.parseInt(time!, 36) }
  }
}

export function invalidToken(why: string, path: string): ZooKeeperError {
  return new ZooKeeperError('INVALID_TOKEN', `changes$ cannot go on from this token: ${why}`, { path })
}

/** FNV-1a, 32 bits. It is for accidents, not against forgery. */
function checksum(text: string): string {
  return base36(mix(FNV_START, text))
}

function mix(start: number, text: string): number {
  let sum = start | 0
  for (let at = 0; at < text.length; at++) sum = Math.imul(sum ^ text.charCodeAt(at), 0x01000193)
  return sum >>> 0
}

function base36(value: number): string {
  return digitsOf(value, 36)
}

/** As `value.toString(base)`, which is slower, and much so above 2³¹. */
function digitsOf(value: number, base: number): string {
  let text = ''
  for (let rest = value; rest > 0 || text === ''; ) {
    const high = Math.floor(rest / base)
    text = DIGITS[rest - high * base]! + text
    rest = high
  }
  return text
}
