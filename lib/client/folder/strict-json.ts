/**
 * Parses hand-written JSON configuration.
 * - An error names the line and the cause, the same in every version of Node.js.
 * - A number that JavaScript would change is an error, because the change would go unnoticed.
 */
import { faultAt } from './file-fault.js'

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y
const WORD = /true|false|null/y
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y
const SPACE = /[ \t\r\n]*/y
const FOUND = /[\w.+-]{1,30}|\/[/*]|[\s\S]/y

/**
 * The value of a JSON text, as `JSON.parse` gives it.
 *
 * @example parseJson('{ "burst": 100 }') // { burst: 100 }
 * @throws FileFault such as `line 2, column 9: expected a value, found "abc"`
 */
export function parseJson(text: string): unknown {
  new Checker(text).check()
  return JSON.parse(text)
}

class Checker {
  readonly #text: string
  #at = 0

  constructor(text: string) {
    this.#text = text
  }

  check(): void {
    this.#value()
    if (this.#at < this.#text.length) this.#fail('the end of the file')
  }

  #value(): void {
    this.#match(SPACE)
    if (this.#take('{')) this.#list('}', () => this.#property())
    else if (this.#take('[')) this.#list(']', () => this.#value())
    else if (this.#text[this.#at] === '"') this.#string('a value')
    else if (this.#match(WORD) === undefined) this.#number()
    this.#match(SPACE)
  }

  #list(end: string, item: () => void): void {
    this.#match(SPACE)
    if (this.#take(end)) return
    do item()
    while (this.#take(','))
    if (!this.#take(end)) this.#fail(`"," or "${end}"`)
  }

  #property(): void {
    this.#match(SPACE)
    this.#string('a name in double quotes')
    this.#match(SPACE)
    if (!this.#take(':')) this.#fail('":"')
    this.#value()
  }

  #string(expected: string): void {
    if (!this.#take('"')) this.#fail(expected)
    while (!this.#take('"')) {
      if (this.#match(ESCAPE) !== undefined) continue
      // Control characters, such as line ends, are not allowed in a string. NaN is the end of the text.
      if (this.#text[this.#at] === '\\' || !(this.#text.charCodeAt(this.#at) >= 0x20))
        this.#fail('the rest of a string')
      this.#at++
    }
  }

  #number(): void {
    const start = this.#at
    const literal = this.#match(NUMBER)
    if (literal === undefined) return this.#fail('a value')
    if (isKept(literal)) return
    const cause = `JavaScript would change the number ${literal} to ${Number(literal)}; write it as a string`
    throw faultAt(this.#text, start, cause)
  }

  #take(character: string): boolean {
    if (this.#text[this.#at] !== character) return false
    this.#at++
    return true
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at
    const match = pattern.exec(this.#text)?.[0]
    this.#at += match?.length ?? 0
    return match
  }

  #fail(expected: string): never {
    const start = this.#at
    const found = this.#match(FOUND)
    const comment = found === '//' || found === '/*' ? ' (JSON has no comments)' : ''
    const shown = found === undefined ? 'the end of the file' : JSON.stringify(found)
    throw faultAt(this.#text, start, `expected ${expected}, found ${shown}${comment}`)
  }
}

/** Decimal digits may be rounded, as in any JSON parser. Whole numbers must stay exact. */
function isKept(literal: string): boolean {
  const value = Number(literal)
  if (value === 0) return !/^[^eE]*[1-9]/.test(literal)
  return (
    Number.isSafeInteger(Math.trunc(value)) ||
    String(value) === literal ||
    (/[eE]/.test(literal) && Number.isFinite(value))
  )
}
