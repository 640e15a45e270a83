/** Formats the answers to four-letter words: lines, and numbers and dates as Java writes them. */
import { type SessionId, sessionIdToBigint } from '../../model/ids.ts'
import type { Digest } from '../../model/tree/digest.ts'
import { type Zxid, zxidToBigint } from '../../model/zxid.ts'

export function lines(all: readonly string[]): string {
  return all.map(line => `${line}\n`).join('')
}

export function indented(text: string): string {
  return `\t${text}`
}

export function hexOf(session: string): string {
  return `0x${session.replace(/^0+/, '')}`
}

/** A number with one to four decimal places. */
export class Fraction {
  readonly #value: number

  constructor(value: number) {
    this.#value = value
  }

  toString(): string {
    return String(Math.round(this.#value * 10_000) / 10_000).replace(/^(\d+)$/, '$1.0')
  }
}

/** Such as `Fri Dec 18 04:15:12 UTC 2026`. */
export function dated(wallMs: number): string {
  const [weekday, day, month, year, time] = new Date(wallMs).toUTCString().split(/,? /)
  return `${weekday} ${month} ${day} ${time} UTC ${year}`
}

/** ZooKeeper prints session ids, zxids and digests as Java's signed `long`. */
export function longOfSession(session: SessionId): bigint {
  return BigInt.asIntN(64, sessionIdToBigint(session))
}

export function longOfZxid(zxid: Zxid): bigint {
  return BigInt.asIntN(64, zxidToBigint(zxid))
}

export function longOfDigest({ high, low }: Digest): bigint {
  return BigInt.asIntN(64, (BigInt(high) << 32n) | BigInt(low))
}
