/** Plots of lines, as SVG text. Their colours come from html.ts, so one plot suits light and dark. */
import { QUANTILES } from '../latencies.ts'
import { readable } from './numbers.ts'

export interface Series {
  readonly name: string
  /** The class that gives the colour. @default by its position */
  readonly colour?: string
  /** A point whose value is NaN leaves a gap in the line. */
  readonly points: readonly (readonly [x: number, y: number])[]
}

type Mark = readonly [value: number, text: string]

export interface Axis {
  readonly title: string
  /** Equal steps are equal factors. Needs values above 0. */
  readonly logarithmic?: boolean
  /** The values that get a mark. @default round numbers */
  readonly marks?: readonly Mark[]
  /** On the horizontal axis: a vertical line with a text. */
  readonly event?: Mark | undefined
  /** On the horizontal axis: shaded ranges. Each name has an entry in the legend. */
  readonly bands?: readonly Band[]
}

interface Band {
  readonly name: string
  readonly colour: string
  readonly ranges: readonly (readonly [from: number, to: number])[]
}

export const FRAME = { width: 520, height: 260, left: 64, right: 24, top: 20, bottom: 44 }
export const COLOURS = ['#0a8f66', '#3b78d8', '#d0602c', '#9a6fd0', '#2c98a8', '#c8508f', '#8a9a2f', '#7a8290']
/** The mean width of a character, and the height of a line of text. */
const [CHARACTER, LINE] = [6.6, 18]
const DOTS_MAX = 70

/** Empty if no series has a point. */
export function lines(title: string, x: Axis, y: Axis, given: readonly Series[]): string {
  const { width, height, left, right, top, bottom } = FRAME
  const series = given.map(({ name, colour, points }, at) => ({
    name,
    colour: colour ?? `colour${at % COLOURS.length}`,
    pieces: piecesOf(points),
  }))
  const ys = series.flatMap(({ pieces }) => pieces.flat().map(([, value]) => value))
  if (ys.length === 0) return ''
  const xs = given.flatMap(({ points }) => points.map(([value]) => value))
  const across = scale(x, xs, left, width - right)
  const up = scale(y, ys, height - bottom, top)
  const marksBelow = across.marks.map(([value, mark]) => text(across.at(value), height - bottom + 16, 'middle', mark))
  const marksLeft = up.marks.flatMap(([value, mark]) => [
    `<path class="grid" d="M${left} ${up.at(value)}H${width - right}"/>`,
    text(left - 6, up.at(value) + 4, 'end', mark),
  ])
  const event = x.event && [
    `<path class="event" d="M${across.at(x.event[0])} ${top - 4}V${height - bottom}"/>`,
    text(across.at(x.event[0]), top - 8, 'middle', x.event[1]),
  ]
  const bands = x.bands?.filter(({ ranges }) => ranges.length > 0) ?? []
  const shades = bands.flatMap(({ colour, ranges }) =>
    ranges.map(range => {
      const [from, to] = range.map(value => Math.min(across.at(value), width - right))
      return `<path class="band ${colour}" d="M${from} ${top}H${to}V${height - bottom}H${from}z"/>`
    }),
  )
  const curves = series.map(({ name, colour, pieces }) => {
    const drawn = pieces.map(piece => piece.map(([px, py]) => `${across.at(px)},${up.at(py)}`).join(' '))
    const dot = ([px, py]: readonly [number, number]) =>
      `<circle cx="${across.at(px)}" cy="${up.at(py)}" r="2.5"><title>${asText(name)}: ${readable(py)}</title></circle>`
    const dotted = pieces.flat().length > DOTS_MAX ? pieces.filter(piece => piece.length === 1) : pieces
    const parts = [...drawn.map(points => `<polyline points="${points}"/>`), ...dotted.flat().map(dot)]
    return `<g class="${colour}">${parts.join('')}</g>`
  })
  const legend = legendOf([...(series.length > 1 ? series : []), ...bands])
  const content = [
    ...shades,
    ...marksLeft,
    ...marksBelow,
    ...(event ?? []),
    text((left + width - right) / 2, height - 8, 'middle', x.title),
    `<g transform="translate(12 ${(top + height - bottom) / 2}) rotate(-90)">${text(0, 0, 'middle', y.title)}</g>`,
    ...curves,
    ...legend.content,
  ]
  return figure(title, content, height + legend.height)
}

/** The runs of points between those without a value. */
function piecesOf(points: Series['points']): Series['points'][] {
  const breaks = [-1, ...points.flatMap(([, value], at) => (Number.isNaN(value) ? at : []))]
  return breaks.map((after, at) => points.slice(after + 1, breaks[at + 1])).filter(piece => piece.length > 0)
}

/** @param series each has the latencies at `QUANTILES` */
export function percentiles(
  title: string,
  series: readonly (Omit<Series, 'points'> & { readonly latencies: readonly number[] })[],
): string {
  const marks = QUANTILES.map((q, at): Mark => [at, q === 0 ? 'min' : q === 1 ? 'max' : `p${(q * 1000) / 10}`])
  const curves = series.map(each => ({ ...each, points: each.latencies.map((ms, at) => [at, ms] as const) }))
  return lines(title, { title: 'percentile', marks }, { title: 'ms', logarithmic: true }, curves)
}

function legendOf(series: readonly { readonly name: string; readonly colour: string }[]) {
  let x = Infinity
  let height = 0
  const content = series.map(({ name, colour }) => {
    const width = 26 + name.length * CHARACTER
    if (x + width > FRAME.width) {
      x = FRAME.left
      height += LINE
    }
    const y = FRAME.height + height - 6
    const entry = `<circle class="${colour}" cx="${x + 4}" cy="${y - 4}" r="5"/>${text(x + 13, y, 'start', name)}`
    x += width
    return entry
  })
  return { content, height }
}

export function text(x: number, y: number, anchor: 'start' | 'middle' | 'end', content: string): string {
  return `<text x="${x}" y="${y}" text-anchor="${anchor}">${asText(content)}</text>`
}

export function figure(title: string, content: readonly string[], height: number): string {
  return (
    `<figure><figcaption>${asText(title)}</figcaption>` +
    `<svg viewBox="0 0 ${FRAME.width} ${height}" role="img" aria-label="${asText(title)}">${content.join('')}</svg></figure>`
  )
}

function scale(axis: Axis, values: readonly number[], from: number, to: number) {
  const highest = Math.max(...values)
  const lowest = axis.logarithmic ? Math.min(...values) : Math.min(0, ...values)
  const place = axis.logarithmic ? Math.log10 : (value: number) => value
  const marks = axis.marks ?? (axis.logarithmic ? powers(lowest, highest) : steps(lowest, highest))
  const first = Math.min(lowest, ...marks.map(([value]) => value))
  const last = Math.max(highest, ...marks.map(([value]) => value))
  const length = place(last) - place(first) || 1
  const at = (value: number) => Math.round((from + ((place(value) - place(first)) / length) * (to - from)) * 10) / 10
  return { marks, at }
}

function powers(lowest: number, highest: number): Mark[] {
  const first = Math.floor(Math.log10(lowest))
  const count = Math.ceil(Math.log10(highest)) - first + 1
  return Array.from({ length: Math.max(2, count) }, (_, at) => marked(10 ** (first + at)))
}

/** Four to eight steps of 1, 2 or 5 times a power of ten. */
function steps(lowest: number, highest: number): Mark[] {
  const rough = (highest - lowest || 1) / 6
  const power = 10 ** Math.floor(Math.log10(rough))
  const step = [1, 2, 5, 10].map(factor => factor * power).find(each => each >= rough)!
  const first = Math.floor(lowest / step)
  const last = Math.ceil(highest / step)
  return Array.from({ length: last - first + 1 }, (_, at) => marked((first + at) * step))
}

function marked(value: number): Mark {
  return [value, value >= 1e6 ? `${value / 1e6} M` : value >= 1e4 ? `${value / 1e3} k` : readable(value)]
}

export function asText(content: string): string {
  return content.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;').replaceAll('"', '&quot;')
}
