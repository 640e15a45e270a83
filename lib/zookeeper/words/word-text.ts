/** Formats the answers to four-letter words: lines, and numbers and dates as Java writes them. */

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
