/** Reads from a documentation page what its tests need: programs with their output, links, headings. */

/** A ```js block of a page. */
export interface Program {
  readonly text: string
  /** The words of the HTML comment just before the block, such as `<!-- run -->` or `<!-- file: PATH -->`. */
  readonly marks: ReadonlyMap<string, string>
  /** The lines of the ```text block that follows; undefined if there is none. */
  readonly output: readonly string[] | undefined
}

/** A table that generated/tables.ts writes. The group is its name. */
export const GENERATED = /<!-- generated: (\S+) -->\n[\s\S]*?<!-- end -->/g

const LINES_TO_OUTPUT_MAX = 8

export function programsOf(page: string): Program[] {
  const programs: Program[] = []
  const lines = page.split('\n')
  for (let index = 0; index < lines.length; index += 1) {
    if (lines[index] !== '```js') continue
    const end = lines.indexOf('```', index)
    const text = `${lines.slice(index + 1, end).join('\n')}\n`
    programs.push({ text, marks: marksOf(lines[index - 1] ?? ''), output: outputBehind(lines, end + 1) })
    index = end
  }
  return programs
}

/** Joins each program with those that continue it. */
export function joined(programs: readonly Program[]): Program[] {
  const whole: Program[] = []
  for (const program of programs) {
    const before = program.marks.has('continues') ? whole.pop() : undefined
    if (before === undefined) whole.push(program)
    else {
      const output = [...(before.output ?? []), ...(program.output ?? [])]
      whole.push({ text: before.text + program.text, marks: before.marks, output })
    }
  }
  return whole
}

function outputBehind(lines: readonly string[], from: number): string[] | undefined {
  const length = lines.slice(from, from + LINES_TO_OUTPUT_MAX).findIndex(line => line.startsWith('```'))
  if (length < 0 || lines[from + length] !== '```text') return undefined
  const begin = from + length + 1
  return lines.slice(begin, lines.indexOf('```', begin))
}

function marksOf(line: string): Map<string, string> {
  if (!line.startsWith('<!-- ') || !line.endsWith(' -->')) return new Map()
  const pairs = line.slice('<!-- '.length, -' -->'.length).split(', ')
  return new Map(
    pairs.map(pair => {
      const [word, value] = pair.split(': ')
      return [word!, value ?? '']
    }),
  )
}

/** The lines of a page outside its code blocks. */
export function proseOf(page: string): string[] {
  let inCode = false
  return page.split('\n').filter(line => {
    const fence = line.trimStart().startsWith('```')
    if (fence) inCode = !inCode
    return !fence && !inCode
  })
}

/** The targets of a page's links, in their order. */
export function linksOf(page: string): string[] {
  const prose = proseOf(page)
    .join('\n')
    .replaceAll(/`[^`\n]*`/g, '')
  return [...prose.matchAll(/\]\(([^)\s]+)\)/g)].map(found => found[1]!)
}

/** The anchors of a page's headings, as GitHub makes them. */
export function anchorsOf(page: string): Set<string> {
  const headings = proseOf(page).flatMap(line => /^#+ (.*)$/.exec(line)?.[1] ?? [])
  return new Set(
    headings.map(heading =>
      heading
        .toLowerCase()
        .replaceAll(/[^\p{Letter}\p{Number}\s_-]/gu, '')
        .replaceAll(/\s/g, '-'),
    ),
  )
}

/** The source files and folders that a page names in backticks, such as `lib/index.ts` and `test/release/golden/`. */
export function filesNamedIn(page: string): string[] {
  const quoted = [
    ...proseOf(page)
      .join('\n')
      .matchAll(/`([\w./-]+)`/g),
  ].map(found => found[1]!)
  return quoted.filter(name => /^(lib|test|transports|examples|benchmarks)\/|\w\.ts$/.test(name))
}
