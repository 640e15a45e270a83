/**
 * The difference of two texts by lines, from their longest common subsequence. It needs no DOM.
 * If the changed parts are too long to compare, all of the old part counts as removed and all of the new as added.
 */

const CELLS_MAX = 4_000_000
const CONTEXT_LINES = 3

export interface Line {
  /** The text of a gap is the number of unchanged lines that it hides. */
  readonly kind: 'same' | 'removed' | 'added' | 'gap'
  readonly text: string
}

export function difference(before: string, after: string): Line[] {
  const [old, next] = [linesOf(before), linesOf(after)]
  const shorter = Math.min(old.length, next.length)
  let [head, tail] = [0, 0]
  while (head < shorter && old[head] === next[head]) head++
  while (head + tail < shorter && old.at(-1 - tail) === next.at(-1 - tail)) tail++
  return folded([
    ...marked('same', old.slice(0, head)),
    ...compared(old.slice(head, old.length - tail), next.slice(head, next.length - tail)),
    ...marked('same', old.slice(old.length - tail)),
  ])
}

function linesOf(text: string): string[] {
  return text === '' ? [] : text.split('\n')
}

function marked(kind: Line['kind'], texts: readonly string[]): Line[] {
  return texts.map(text => ({ kind, text }))
}

function compared(old: readonly string[], next: readonly string[]): Line[] {
  const width = next.length + 1
  if ((old.length + 1) * width > CELLS_MAX) return [...marked('removed', old), ...marked('added', next)]
  const table = new Uint16Array((old.length + 1) * width)
  /** The length of the longest common subsequence of the suffixes from `i` and `j`. */
  const common = (i: number, j: number) => table[i * width + j]!
  for (let i = old.length - 1; i >= 0; i--)
    for (let j = next.length - 1; j >= 0; j--)
      table[i * width + j] =
        old[i] === next[j] ? common(i + 1, j + 1) + 1 : Math.max(common(i + 1, j), common(i, j + 1))
  const lines: Line[] = []
  let [i, j] = [0, 0]
  while (i < old.length && j < next.length) {
    if (old[i] === next[j]) {
      lines.push({ kind: 'same', text: old[i++]! })
      j++
    } else if (common(i + 1, j) >= common(i, j + 1)) lines.push({ kind: 'removed', text: old[i++]! })
    else lines.push({ kind: 'added', text: next[j++]! })
  }
  return [...lines, ...marked('removed', old.slice(i)), ...marked('added', next.slice(j))]
}

function folded(lines: readonly Line[]): Line[] {
  const shown: Line[] = []
  for (const [index, line] of lines.entries()) {
    const near = lines.slice(Math.max(0, index - CONTEXT_LINES), index + CONTEXT_LINES + 1)
    if (near.some(({ kind }) => kind !== 'same')) shown.push(line)
    else shown.push({ kind: 'gap', text: `${shown.at(-1)?.kind === 'gap' ? Number(shown.pop()!.text) + 1 : 1}` })
  }
  return shown
}
