/** Plots of horizontal bars, in the frame and style of `vivarium bench`. */
import { readable } from '../../lib/cli/bench/report/numbers.ts'
import { asText, COLOURS, FRAME, figure, text } from '../../lib/cli/bench/report/plots.ts'

const LEFT = 90
const TOP = 6
const BAR = 18
const ROW = 24
/** For the value behind the longest bar. */
const LABEL = 90

export interface Compared {
  /** Also the class that gives the colour. */
  readonly name: string
  readonly value: number
  /** The lowest and the highest of the rounds. */
  readonly range: readonly [number, number]
}

/** One bar each, with a line for its range. */
export function comparison(title: string, unit: string, all: readonly Compared[]): string {
  const perUnit = (FRAME.width - LEFT - LABEL) / (Math.max(...all.map(({ range }) => range[1])) || 1)
  const at = (value: number) => Math.round(LEFT + Math.max(0, value) * perUnit)
  const drawn = all.flatMap(({ name, value, range: [low, high] }, row) => {
    const y = TOP + row * ROW
    return [
      text(LEFT - 6, y + 13, 'end', name),
      `<rect class="${name}" x="${LEFT}" y="${y}" width="${Math.max(1, at(value) - LEFT)}" height="${BAR}"/>`,
      `<path class="range" d="M${at(low)} ${y + BAR / 2}H${at(high)}"/>`,
      text(at(high) + 6, y + 13, 'start', `${readable(value)} ${unit}`),
    ]
  })
  return figure(title, drawn, TOP + all.length * ROW)
}

export interface Bar {
  readonly name: string
  readonly parts: readonly { readonly name: string; readonly value: number }[]
}

/** One bar each, made up of parts. The legend has the values of each part. */
export function stacked(title: string, unit: string, all: readonly Bar[]): string {
  const totals = all.map(({ parts }) => parts.reduce((sum, { value }) => sum + value, 0))
  const perUnit = (FRAME.width - FRAME.right - LEFT) / Math.max(...totals)
  const names = [...new Set(all.flatMap(({ parts }) => parts.map(({ name }) => name)))]
  const colourOf = (name: string) => `colour${names.indexOf(name) % COLOURS.length}`
  const drawn = all.flatMap(({ name, parts }, row) => {
    let x = LEFT
    const y = TOP + row * ROW
    const pieces = parts.map(part => {
      const width = part.value * perUnit
      const tip = `<title>${asText(part.name)}: ${readable(part.value)} ${unit}</title>`
      const piece = `<rect class="${colourOf(part.name)}" x="${x}" y="${y}" width="${width}" height="${BAR}">${tip}</rect>`
      x += width
      return piece
    })
    return [text(LEFT - 6, y + 13, 'end', name), ...pieces]
  })
  const below = TOP + all.length * ROW
  const legend = names.flatMap((name, at) => {
    const y = below + at * BAR
    const values = all.map(({ parts }) => readable(parts.find(part => part.name === name)?.value ?? Number.NaN))
    return [
      `<rect class="${colourOf(name)}" x="6" y="${y}" width="12" height="12"/>`,
      text(24, y + 10, 'start', `${name}: ${values.join(' · ')} ${unit}`),
    ]
  })
  return figure(title, [...drawn, ...legend], below + names.length * BAR)
}
