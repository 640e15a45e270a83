/** The elections screen: a timeline of each member's roles, and the same data as tables. */
import type { RoleChange } from '../../../model/messages/inspection.ts'
import type { ElectionsView } from './answers.ts'
import { type Content, h, svg, update } from './dom.ts'
import type { Screen } from './route.ts'
import { badge, card, duration, heading, NONE, soft, swatch, type Tone, table, time } from './widgets.ts'

const CHANGES_SHOWN = 50
/** In per cent of a lane. An election of a few milliseconds stays visible. */
const WIDTH_MIN = 0.4
const LABELLED_FROM = 22
const spans = new Map([
  ['All', Number.POSITIVE_INFINITY],
  ['Last day', 86_400_000],
  ['Last hour', 3_600_000],
  ['Last 5 minutes', 300_000],
])
const looks = new Map<string, readonly [Tone, string]>([
  ['leading', ['good', 'leads']],
  ['following', ['info', 'follows']],
  ['observing', ['plain', 'observes']],
  ['looking', ['warn', 'has no leader']],
  ['unreachable', ['bad', 'unreachable']],
  ['crashed', ['bad', 'ended without a stop']],
])
const lookOf = (role: string) => looks.get(role) ?? (['plain', role] as const)

export function electionsScreen(): Screen {
  const [lanes, tables] = [h('div', { class: 'lanes' }), h('div', { class: 'columns' })]
  const span = h(
    'select',
    { 'aria-label': 'Span of time', class: 'push' },
    ...[...spans.keys()].map(name => h('option', {}, name)),
  )
  const legend = [...looks].flatMap(([role, [tone, words]]) => (role === 'crashed' ? [] : swatch(tone, words)))
  let shown: ElectionsView | undefined
  const draw = () => shown !== undefined && update(lanes, lanesOf(shown, spans.get(span.value)!))
  span.addEventListener('change', draw)
  const timer = setInterval(() => {
    if (!lanes.isConnected) clearInterval(timer)
    // Extend the timeline only while the page is live. Otherwise the roles may have changed.
    else if (lanes.closest('.live') !== null) draw()
  }, 1000)
  const timeLine = card(
    h('div', { class: 'row' }, h('h2', {}, 'Time line'), span),
    lanes,
    h('div', { class: 'legend' }, legend),
  )
  return {
    element: h('div', { class: 'stack' }, heading('Elections'), timeLine, tables),
    views: ['elections'],
    show({ name, view }) {
      if (name !== 'elections') return
      shown = view
      draw()
      update(tables, leadersOf(view), changesOf(view))
    },
  }
}

function lanesOf({ lanes }: ElectionsView, spanMs: number): Content {
  const times = lanes.flatMap(({ changes }) => changes.map(({ at }) => at))
  const end = Math.max(Date.now(), ...times) + 1
  const begin = Math.max(end - spanMs, Math.min(end - 1, ...times))
  const xOf = (at: number) => (100 * (Math.max(at, begin) - begin)) / (end - begin)
  const bar = (change: RoleChange, until: number): Content => {
    const [tone, words] = lookOf(change.role)
    const width = Math.max(WIDTH_MIN, xOf(until) - xOf(change.at))
    const x = `${Math.min(xOf(change.at), 100 - width)}%`
    const title = svg('title', {}, `${words}, ${duration(until - change.at)}`)
    const isLabelled = tone === 'good' && width > LABELLED_FROM
    return [
      svg('rect', { class: tone, x, width: `${width}%`, height: '100%' }, title),
      isLabelled && svg('text', { x, dx: 8, y: '66%' }, `epoch ${change.epoch}`),
    ]
  }
  const drawn = lanes.map(({ name, changes }) => {
    const periods = changes.map((change, index) => ({ change, until: changes[index + 1]?.at ?? end }))
    // Short periods are drawn last, above their neighbours.
    const inSight = periods
      .filter(({ until }) => until > begin)
      .sort((a, b) => b.until - b.change.at - (a.until - a.change.at))
    const label = `Roles of ${name} over time. The table of changes has the same.`
    return [
      h('span', {}, name),
      svg('svg', { role: 'img', 'aria-label': label }, ...inSight.map(({ change, until }) => bar(change, until))),
    ]
  })
  return [drawn, h('div', { class: 'axis' }, time(begin), h('span', {}, 'now'))]
}

function leadersOf({ elections }: ElectionsView): Content {
  const rows = elections.map(({ at, epoch, leader, leaderlessMs }) => [
    time(at),
    leader,
    `${epoch}`,
    leaderlessMs === undefined ? NONE : duration(leaderlessMs),
  ])
  const list = table('Leaders', ['First seen', 'Leader', '#Epoch', '#Without leader'], rows)
  return card(h('h2', {}, 'Leaders'), rows.length > 0 ? list : soft('No leader has been seen yet.'))
}

function changesOf({ lanes }: ElectionsView): Content {
  const all = lanes.flatMap(({ name, changes }) => changes.map(change => ({ name, ...change })))
  const rows = all
    .sort((a, b) => a.at - b.at)
    .slice(-CHANGES_SHOWN)
    .reverse()
    .map(({ at, name, role, leader }) => [
      time(at),
      name,
      [badge(...lookOf(role)), role !== 'leading' && leader !== undefined && ` member ${leader}`],
    ])
  return card(h('h2', {}, 'Changes'), table('Changes', ['Time', 'Member', 'Role'], rows))
}
