/**
 * The difference of two texts by lines, from their longest common subsequence. It needs no DOM.
 * If the changed parts are too long to compare, all of the old part counts as removed and all of the new as added.
 */

const CELLS_MAX = 4_000_000
const CONTEXT_LINES = 3

export interface Line {
  /** The text of a gap is the number of lines that are the same and left out. */
  readonly kind: 'same' | 'removed' | 'added' | 'gap'
  readonly text: string
}

export function difference(before: string, after: string): Line[] {
  const [old, fresh] = [linesOf(before), linesOf(after)]
  const shorter = Math.min(old.length, fresh.length)
  let [head, tail] = [0, 0]
  while (head < shorter && old[head] === fresh[head]) head++
  while (head + tail < shorter && old.at(-1 - tail) === fresh.at(-1 - tail)) tail++
  return folded([
    ...marked('same', old.slice(0, head)),
    ...compared(old.slice(head, old.length - tail), fresh.slice(head, fresh.length - tail)),
    ...marked('same', old.slice(old.length - tail)),
  ])
}

function linesOf(text: string): string[] {
  return text === '' ? [] : text.split('\n')
}

function marked(kind: Line['kind'], texts: readonly string[]): Line[] {
  return texts.map(text => ({ kind, text }))
}

function compared(old: readonly string[], fresh: readonly string[]): Line[] {
  const width = fresh.length + 1
  if ((old.length + 1) * width > CELLS_MAX) return [...marked('removed', old), ...marked('added', fresh)]
  const table = new Uint16Array((old.length + 1) * width)
  /** How many lines the rests from `i` and `j` on have in common. */
  const common = (i: number, j: number) => table[i * width + j]!
  for (let i = old.length - 1; i >= 0; i--)
    for (let j = fresh.length - 1; j >= 0; j--)
      table[i * width + j] =
        old[i] === fresh[j] ? common(i + 1, j + 1) + 1 : Math.max(common(i + 1, j), common(i, j + 1))
  const lines: Line[] = []
  let [i, j] = [0, 0]
  while (i < old.length && j < fresh.length) {
    if (old[i] === fresh[j]) {
      lines.push({ kind: 'same', text: old[i++]! })
      j++
    } else if (common(i + 1, j) >= common(i, j + 1)) lines.push({ kind: 'removed', text: old[i++]! })
    else lines.push({ kind: 'added', text: fresh[j++]! })
  }
  return [...lines, ...marked('removed', old.slice(i)), ...marked('added', fresh.slice(j))]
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
