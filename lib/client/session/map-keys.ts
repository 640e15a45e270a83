/**
 * Keeps the keys of a client's shared maps out of the log, because they are data, such as session ids.
 * A line names an entry by its path: in a field, or as the `path` of an error or of its causes.
 */
import { nameOf, parentOf } from '../../model/tree/path.ts'
import { type LogFields, withVisibleErrors } from '../../platform/logger.ts'

const SHOWN_LENGTH_MAX = 6
/** From this many maps on, every path counts as that of an entry. */
const MAPS_MAX = 10_000

export class MapKeys {
  /** A closed map stays, because its errors may be logged later. */
  readonly #maps = new Set<string>()

  addMap(path: string): void {
    if (this.#maps.size < MAPS_MAX) this.#maps.add(path)
  }

  /**
   * Cuts the path of each entry to the beginning of its key, also in messages and stacks. Errors are copied for that.
   * @param quoted an error of which the fields have only the text
   */
  shortenIn(fields: LogFields, quoted?: unknown): LogFields {
    if (this.#maps.size === 0) return fields
    const entries = new Set<string>()
    try {
      withVisibleErrors({ ...fields, quoted }, text => {
        if (this.#isEntry(text)) entries.add(text)
        return text
      })
      // One key may be the beginning of another.
      const longestFirst = [...entries].sort((a, b) => b.length - a.length)
      return entries.size === 0 ? fields : withVisibleErrors(fields, text => longestFirst.reduce(shorten, text))
    } catch {
      // A proxy has thrown. The logger's guard reads it too, and reports that.
      return fields
    }
  }

  #isEntry(text: string): boolean {
    if (!text.startsWith('/') || text.endsWith('/')) return false
    return this.#maps.size === MAPS_MAX || this.#maps.has(parentOf(text))
  }
}

/** Shows at most a third of the key, so that a short code stays hidden too. */
function shorten(text: string, path: string): string {
  const { length } = nameOf(path)
  const hidden = length - Math.min(SHOWN_LENGTH_MAX, Math.floor(length / 3))
  return text.replaceAll(path, () => `${path.slice(0, -hidden)}…`)
}
