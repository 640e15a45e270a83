/**
 * Prints lines. On a terminal, the status of the members stays below them.
 * Without a terminal, a status line is printed when its content has changed.
 */
export interface StatusLine {
  readonly text: string
  /** A plain status line is printed again only when this text changes. */
  readonly news: string
}

export class Screen {
  readonly #out: NodeJS.WriteStream
  #status: readonly StatusLine[] = []
  #drawn = 0
  #printed: readonly string[] = []

  constructor(out: NodeJS.WriteStream) {
    this.#out = out
  }

  line(text: string): void {
    this.#erase()
    this.#out.write(`${new Date().toISOString().slice(11, 23)}  ${text}\n`)
    this.#draw()
  }

  status(lines: readonly StatusLine[]): void {
    this.#status = lines
    if (this.#out.isTTY) {
      this.#erase()
      this.#draw()
      return
    }
    const printed = this.#printed
    this.#printed = lines.map(line => line.news)
    for (const [index, { text, news }] of lines.entries()) if (news !== printed[index]) this.line(text)
  }

  /** Removes the status. Later calls print lines only. */
  end(): void {
    this.#erase()
    this.#status = []
  }

  #draw(): void {
    if (!this.#out.isTTY) return
    const width = this.#out.columns || 80
    for (const { text } of this.#status) this.#out.write(`${text.slice(0, width - 1)}\n`)
    this.#drawn = this.#status.length
  }

  #erase(): void {
    if (!this.#out.isTTY || this.#drawn === 0) return
    this.#out.moveCursor(0, -this.#drawn)
    this.#out.cursorTo(0)
    this.#out.clearScreenDown()
    this.#drawn = 0
  }
}
