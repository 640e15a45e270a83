/**
 * Plots as SVG text: lines, and bars that are made up of parts. Colours come from the page's style, so one plot suits
 * light and dark.
 */
import { readable } from './table.js'

export interface Series {
  readonly name: string
  /** The class that gives the colour. */
  readonly colour: string
  readonly points: readonly (readonly [x: number, y: number])[]
}

export interface Axis {
  readonly title: string
  /** Equal steps are equal factors. Needs values above 0. */
  readonly logarithmic?: boolean
  /** The values that get a mark. @default round numbers */
  readonly marks?: readonly (readonly [value: number, text: string])[]
}

const WIDTH = 520
const HEIGHT = 260
const LEFT = 64
const RIGHT = 20
const TOP = 12
const BOTTOM = 44

export function lines(title: string, x: Axis, y: Axis, series: readonly Series[]): string {
  const points = series.flatMap(each => each.points)
  const across = scale(
    x,
    points.map(point => point[0]),
    LEFT,
    WIDTH - RIGHT,
  )
  const up = scale(
    y,
    points.map(point => point[1]),
    HEIGHT - BOTTOM,
    TOP,
  )
  const marksBelow = across.marks.map(
    ([value, text]) => `<text x="${across.at(value)}" y="${HEIGHT - BOTTOM + 16}" text-anchor="middle">${text}</text>`,
  )
  const marksLeft = up.marks.map(
    ([value, text]) =>
      `<line class="grid" x1="${LEFT}" x2="${WIDTH - RIGHT}" y1="${up.at(value)}" y2="${up.at(value)}"/>` +
      `<text x="${LEFT - 6}" y="${up.at(value) + 4}" text-anchor="end">${text}</text>`,
  )
  const curves = series.map(({ name, colour, points: own }) => {
    const drawn = own.map(([px, py]) => `${across.at(px)},${up.at(py)}`)
    const dots = own.map(
      ([px, py]) =>
        `<circle cx="${across.at(px)}" cy="${up.at(py)}" r="3"><title>${asText(name)}: ${readable(py)}</title></circle>`,
    )
    return `<g class="${colour}"><polyline points="${drawn.join(' ')}"/>${own.length > 60 ? '' : dots.join('')}</g>`
  })
  return svg(title, [
    ...marksLeft,
    ...marksBelow,
    `<text class="axis" x="${(LEFT + WIDTH - RIGHT) / 2}" y="${HEIGHT - 6}" text-anchor="middle">${asText(x.title)}</text>`,
    `<text class="axis" transform="translate(12 ${(TOP + HEIGHT - BOTTOM) / 2}) rotate(-90)" text-anchor="middle">${asText(y.title)}</text>`,
    ...curves,
  ])
}

export interface Bar {
  readonly name: string
  readonly parts: readonly { readonly name: string; readonly value: number }[]
}

/** One horizontal bar each. A part wide enough has its name in it; all have it when pointed at. */
export function bars(title: string, unit: string, all: readonly Bar[]): string {
  const totals = all.map(({ parts }) => parts.reduce((sum, { value }) => sum + value, 0))
  const perUnit = (WIDTH - RIGHT - LEFT) / Math.max(...totals)
  const rowHeight = 34
  const drawn = all.flatMap(({ name, parts }, row) => {
    let x = LEFT
    const y = TOP + row * rowHeight
    const pieces = parts.map((part, at) => {
      const width = part.value * perUnit
      const label =
        part.name.length * 6.2 < width ? `<text class="in" x="${x + 4}" y="${y + 16}">${asText(part.name)}</text>` : ''
      const text = `<title>${asText(part.name)}: ${readable(part.value)} ${unit}</title>`
      const piece = `<g><rect class="part${at % 8}" x="${x}" y="${y}" width="${width}" height="24">${text}</rect>${label}</g>`
      x += width
      return piece
    })
    return [`<text x="${LEFT - 6}" y="${y + 16}" text-anchor="end">${asText(name)}</text>`, ...pieces]
  })
  const below = TOP + all.length * rowHeight
  const lineHeight = 18
  const legend = (all[0]?.parts ?? []).map(({ name }, at) => {
    const y = below + at * lineHeight
    const values = all
      .flatMap(({ parts }) => parts.filter(part => part.name === name))
      .map(part => readable(part.value))
    const text = `<text x="${LEFT + 18}" y="${y + 10}">${asText(name)}: ${values.join(' · ')} ${unit}</text>`
    return `<rect class="part${at % 8}" x="${LEFT}" y="${y}" width="12" height="12"/>${text}`
  })
  return svg(title, [...drawn, ...legend], below + legend.length * lineHeight)
}

function svg(title: string, content: readonly string[], height = HEIGHT): string {
  return (
    `<figure><figcaption>${asText(title)}</figcaption>` +
    `<svg viewBox="0 0 ${WIDTH} ${height}" role="img" aria-label="${asText(title)}">${content.join('')}</svg></figure>`
  )
}

interface Scale {
  at(value: number): number
  readonly marks: readonly (readonly [value: number, text: string])[]
}

function scale(axis: Axis, values: readonly number[], from: number, to: number): Scale {
  const highest = Math.max(...values)
  const lowest = axis.logarithmic ? Math.min(...values) : Math.min(0, ...values)
  const place = axis.logarithmic ? Math.log10 : (value: number) => value
  const marks = axis.marks ?? (axis.logarithmic ? powers(lowest, highest) : steps(lowest, highest))
  const first = Math.min(lowest, ...marks.map(([value]) => value))
  const last = Math.max(highest, ...marks.map(([value]) => value))
  const length = place(last) - place(first) || 1
  return { marks, at: value => Math.round((from + ((place(value) - place(first)) / length) * (to - from)) * 10) / 10 }
}

function powers(lowest: number, highest: number): [number, string][] {
  const first = Math.floor(Math.log10(lowest))
  const count = Math.ceil(Math.log10(highest)) - first + 1
  return Array.from({ length: Math.max(2, count) }, (_, at) => marked(10 ** (first + at)))
}

/** Four to eight steps of 1, 2 or 5 times a power of ten. */
function steps(lowest: number, highest: number): [number, string][] {
  const rough = (highest - lowest || 1) / 5
  const power = 10 ** Math.floor(Math.log10(rough))
  const step = [1, 2, 5, 10].map(factor => factor * power).find(each => each >= rough)!
  const first = Math.floor(lowest / step)
  const last = Math.ceil(highest / step)
  return Array.from({ length: last - first + 1 }, (_, at) => marked((first + at) * step))
}

function marked(value: number): [number, string] {
  const text = value >= 1e6 ? `${value / 1e6} M` : value >= 1e4 ? `${value / 1e3} k` : readable(value)
  return [value, text]
}

export function asText(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;').replaceAll('"', '&quot;')
}
