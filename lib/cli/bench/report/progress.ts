/** One line on the terminal that says what is being measured. */
import type { OutStream } from '../../output.ts'

/** On a terminal the line is redrawn. Elsewhere each text is a line of its own. */
export function progressLine(stream: OutStream & { readonly columns?: number }): {
  say(text: string): void
  end(): void
} {
  const begun = performance.now()
  const clock = () => {
    const seconds = Math.round((performance.now() - begun) / 1000)
    return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`
  }
  return {
    say(text) {
      const line = `${clock()}  ${text}`
      if (stream.isTTY) stream.write(`\r\x1b[K${line.slice(0, (stream.columns || 80) - 1)}`)
      else stream.write(`${line}\n`)
    },
    end() {
      if (stream.isTTY) stream.write('\r\x1b[K')
    },
  }
}
