/**
 * Resume tokens of change feeds: text that an application stores, and passes back to resume a feed.
 *
 * - A token identifies a transaction by zxid and time, which detects a token from another ensemble.
 * - It is valid only for the path that it was made for. A checksum detects damage.
 */
import { ZooKeeperError } from '../../model/errors.ts'
import { type Zxid, zxid } from '../../model/zxid.ts'

export interface Position {
  readonly zxid: Zxid
  /** The leader's wall clock in milliseconds. 0 if it is not known. */
  readonly time: number
}

const FNV_START = 0x811c9dc5
const FNV_PRIME = 0x01000193
const PAIRS_16 = pairsOf(16)
const PAIRS_36 = pairsOf(36)
const LAYOUT = /^v1-([0-9a-f]{1,8})-([0-9a-f]{1,8})-([0-9a-z]{1,11})-([0-9a-z]{1,7})-([0-9a-z]{1,7})$/

/** The text around the counter. Transactions of one millisecond share it. */
interface Frame {
  readonly epoch: number
  readonly time: number
  readonly head: string
  readonly tail: string
  /** The checksum after the head. */
  readonly headSum: number
  /** V8 reads an array faster than a joined string. */
  readonly tailCodes: Uint8Array
}

/** Makes and reads the tokens of one feed. */
export class ResumeTokens {
  readonly #path: string
  readonly #scope: string
  #frame: Frame | undefined

  /** @param path the server path */
  constructor(path: string, recursive: boolean) {
    this.#path = path
    this.#scope = checksum(`${recursive ? 'subtree' : 'znode'} ${path}`)
  }

  make({ zxid: { epoch, counter }, time }: Position): string {
    if (epoch !== this.#frame?.epoch || time !== this.#frame.time) this.#frame = this.#frameOf(epoch, time)
    const { head, tail, headSum, tailCodes } = this.#frame
    const middle = base16(counter)
    let sum = mix(headSum, middle) | 0
    for (let at = 0; at < tailCodes.length; at++) sum = Math.imul(sum ^ tailCodes[at]!, FNV_PRIME)
    return `${head}${middle}${tail}-${base36(sum >>> 0)}`
  }

  #frameOf(epoch: number, time: number): Frame {
    const head = `v1-${base16(epoch)}-`
    const tail = `-${base36(time)}-${this.#scope}`
    return { epoch, time, head, tail, headSum: mix(FNV_START, head), tailCodes: Buffer.from(tail, 'latin1') }
  }

  /** Ignores white space around the token, as from a file. Throws INVALID_TOKEN. */
  read(given: string): Position {
    const token = given.trim()
    const [, epoch, counter, time, scope, sum] = LAYOUT.exec(token) ?? []
    if (sum === undefined || checksum(token.slice(0, token.lastIndexOf('-'))) !== sum)
      throw invalidToken('it is damaged, or is not a token', this.#path)
    if (scope !== this.#scope) throw invalidToken('it was made for another path, or another `recursive`', this.#path)
    return { zxid: zxid(Number.parseInt(epoch!, 16), Number.parseInt(counter!, 16)), time: Number.parseInt(time!, 36) }
  }
}

export function invalidToken(why: string, path: string): ZooKeeperError {
  return new ZooKeeperError('INVALID_TOKEN', `changes$ cannot resume from this token: ${why}`, { path })
}

/** FNV-1a, 32 bits. It detects accidental damage, not forgery. */
function checksum(text: string): string {
  return base36(mix(FNV_START, text))
}

function mix(start: number, text: string): number {
  let sum = start | 0
  for (let at = 0; at < text.length; at++) sum = Math.imul(sum ^ text.charCodeAt(at), FNV_PRIME)
  return sum >>> 0
}

/** Like `toString(36)`, two digits at a time. `toString` is slower, especially above 2³¹. */
function base36(value: number): string {
  let text = ''
  let rest = value
  for (let high = 0; rest >= 36 ** 2; rest = high) {
    high = Math.floor(rest / 36 ** 2)
    text = PAIRS_36[(rest - high * 36 ** 2) | 0]! + text
  }
  return (rest < 36 ? PAIRS_36[rest]![1]! : PAIRS_36[rest]!) + text
}

/** As `toString(16)` of 32 bits. */
function base16(value: number): string {
  let text = ''
  let rest = value
  for (; rest > 0xff; rest >>>= 8) text = PAIRS_16[rest & 0xff]! + text
  return (rest < 16 ? PAIRS_16[rest]![1]! : PAIRS_16[rest]!) + text
}

function pairsOf(base: number): readonly string[] {
  return Array.from({ length: base ** 2 }, (_, value) => value.toString(base).padStart(2, '0'))
}
