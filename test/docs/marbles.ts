/**
 * Draws the marble diagrams of the guide: time from left to right, what happens above, what a
 * subscriber gets below. `node test/docs/marbles.ts` writes them to docs/marbles/.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../support/built.ts'

interface Diagram {
  /** One text a column. */
  readonly happens: readonly string[]
  /** By the name of the stream: what it emits in each column, '' for nothing. `~5` is a stale 5. */
  readonly streams: Readonly<Record<string, readonly string[]>>
  readonly completes?: true
}

const LABEL = 132
const WIDTH = 760
const TOP = 34
const LANE = 48
const CHARACTER = 7.3

const znode = ['subscribe', 'create 1', 'set 2', 'set 3, 4, 5', 'cut off', 'back', 'delete']

export const diagrams: Readonly<Record<string, Diagram>> = {
  data: { happens: znode, streams: { data$: ['none', '1', '2', '5', '~5', '5', 'none'] } },
  exists: {
    happens: znode,
    streams: { exists$: ['no', 'yes, v0', 'yes, v1', 'yes, v4', '~yes, v4', 'yes, v4', 'no'] },
  },
  children: {
    happens: ['subscribe', 'create /a', 'create /a/x', 'set /a/x', 'create /a/y', 'delete /a/x'],
    streams: { "children$('/a')": ['none', '[ ]', '[x]', '', '[x, y]', '[y]'] },
  },
  subtree: {
    happens: ['subscribe', 'create /a 1', 'create /a/x 1', 'set /a/x 2', 'delete /a/x'],
    streams: { "subtree$('/a')": ['{ }', '/a: 1', '/a: 1, /a/x: 1', '/a: 1, /a/x: 2', '/a: 1'] },
  },
  events: {
    happens: ['create /a', 'set /a 2', 'set /a 3', 'create /a/x', 'events missed', 'delete /a/x'],
    streams: {
      "events$('/a')": ['created', 'changed', 'changed', 'children', 'gap', 'children'],
      'with recursive': ['created', 'changed', 'changed', 'created', 'gap', 'deleted'],
    },
  },
  changes: {
    happens: ['subscribe', 'set x 2', 'multi x 3, y 1', 'down: x 4', 'since: token', 'since: too old'],
    streams: { changes$: ['snapshot', 'x 1→2', 'x 2→3, y 1', '', 'x 3→4', 'resynchronised'] },
  },
  mirror: {
    happens: ['open', 'set x 2', 'set x {oops', 'set x 3', 'cut off', 'back'],
    streams: {
      "value$('x')": ['1', '2', '', '3'],
      snapshot$: ['{ x: 1 }', '{ x: 2 }', '{ x: 2 }', '{ x: 3 }'],
      invalid$: ['{ }', '', '{ x: why }', '{ }'],
      state$: ['live', '', '', '', 'stale', 'live'],
    },
  },
  settings: {
    happens: ['open', 'retries: 3', 'timeout: 9', 'retries: "no"', 'retries: 4'],
    streams: {
      value$: ['r 2, t 5', 'r 3, t 5', 'r 3, t 9', '', 'r 4, t 9'],
      'select(retries)': ['2', '3', '', '', '4'],
      invalid$: ['undefined', '', '', 'error', 'undefined'],
    },
  },
  session: {
    happens: ['open', 'no leader', 'leader', 'expired', 'renewed', 'close()'],
    streams: {
      state$: ['connected', 'suspended', 'connected', 'connecting', 'connected', 'closed'],
      session$: ['session 1', '', '', '', 'session 2'],
    },
    completes: true,
  },
  lead: {
    happens: ['A leads', 'A cut off', 'A: lease lost', 'B leads', 'A is back', 'B stops', 'A leads'],
    streams: { 'lead$ in A': ['0', '1', '', '', '', '', '0'], 'lead$ in B': ['', '', '', '0', '1'] },
  },
  peer: {
    happens: ['subscribe', 'elected: 2', '2 dies', 'elected: 3', '2 is back'],
    streams: {
      leader$: ['undefined', '2', 'undefined', '3'],
      status$: ['looking', 'following', 'looking', 'following'],
      members$: ['1, 2, 3', '', '1, 3', '', '1, 2, 3'],
    },
  },
}

/** Text, lines and marbles have a background of their own, so they can be read on any page. */
const style = `
    text { font: 12px ui-monospace, Menlo, Consolas, monospace; fill: #1f2933; text-anchor: middle }
    .name { font-weight: bold; text-anchor: start }
    .panel { fill: #f7f9fb; stroke: #d3dce6 }
    .time, .tick { stroke: #7b8794; stroke-width: 1.5; fill: none }
    .tick { stroke-dasharray: 2 3 }
    .marble { fill: #d6eaff; stroke: #1c6fc2; stroke-width: 1.5 }
    .stale { fill: #fdebc8; stroke: #b7791f; stroke-dasharray: 4 3 }
    @media (prefers-color-scheme: dark) {
      text { fill: #e4e9ef }
      .panel { fill: #161c24; stroke: #36414f }
      .marble { fill: #17406b; stroke: #6db3f8 }
      .stale { fill: #59431a; stroke: #e5b567 }
    }`

export function draw({ happens, streams, completes }: Diagram): string {
  const lanes = Object.entries(streams)
  const height = TOP + lanes.length * LANE + 8
  const x = (column: number): number => Math.round(LABEL + 46 + (column * (WIDTH - LABEL - 122)) / (happens.length - 1))
  const shown = (text: string): string => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')
  const parts = [`<rect class="panel" x="0.5" y="0.5" width="${WIDTH - 1}" height="${height - 1}" rx="8"/>`]
  for (const [column, text] of happens.entries()) {
    parts.push(`<line class="tick" x1="${x(column)}" y1="26" x2="${x(column)}" y2="${height - 12}"/>`)
    parts.push(`<text x="${x(column)}" y="19">${shown(text)}</text>`)
  }
  const end = WIDTH - 10
  for (const [index, [name, marbles]] of lanes.entries()) {
    const y = TOP + index * LANE + LANE / 2
    const tip = completes ? `M${end} ${y - 12}v24` : `M${end - 6} ${y - 5}l6 5l-6 5`
    parts.push(`<text class="name" x="12" y="${y + 4}">${shown(name)}</text>`)
    parts.push(`<path class="time" d="M${LABEL} ${y}H${end}${tip}"/>`)
    for (const [column, marble] of marbles.entries()) {
      if (marble === '') continue
      const text = marble.replace('~', '')
      const width = Math.round(Math.max(30, text.length * CHARACTER + 14))
      const box = `x="${x(column) - width / 2}" y="${y - 14}" width="${width}" height="28" rx="14"`
      parts.push(`<rect class="marble${marble === text ? '' : ' stale'}" ${box}/>`)
      parts.push(`<text x="${x(column)}" y="${y + 4}">${shown(text)}</text>`)
    }
  }
  const size = `width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}"`
  return `<svg xmlns="http://www.w3.org/2000/svg" ${size}>
  <title>${shown(Object.keys(streams).join(', '))} over time</title>
  <style>${style}
  </style>
  ${parts.join('\n  ')}
</svg>
`
}

export const folder = join(root, 'docs', 'marbles')

if (import.meta.main) {
  mkdirSync(folder, { recursive: true })
  for (const [name, diagram] of Object.entries(diagrams)) writeFileSync(join(folder, `${name}.svg`), draw(diagram))
}
