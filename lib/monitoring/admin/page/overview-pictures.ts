/** The pictures of the overview: members with their links, and the last minutes of writes and latency. */
import type { ActivityStep, ActivityView, MemberView } from './answers.ts'
import { type Content, h, svg } from './dom.ts'
import { card, count, duration, NONE, soft, swatch, type Tone } from './widgets.ts'

const looks = new Map<string, readonly [Tone, string]>([
  ['leader', ['good', 'leader']],
  ['follower', ['info', 'follower']],
  ['observer', ['info', 'observer']],
  ['looking', ['warn', 'no leader']],
  ['unreachable', ['bad', 'unreachable']],
  ['failed', ['bad', 'failed']],
  ['closed', ['bad', 'closed']],
])

/** The colour of a member, and its role in words. */
export function lookOf({ role, standby, problems }: MemberView): readonly [Tone, string] {
  const [tone, words] = looks.get(role) ?? ['warn', role]
  return [tone !== 'bad' && problems.length > 0 ? 'warn' : tone, standby && role === 'observer' ? 'standby' : words]
}

const [WIDTH, HEIGHT] = [400, 250]
/** With more members, the picture has no captions, and only the links of the leader and those that are down. */
const CAPTIONED_MAX = 9

export function ensemblePicture(members: readonly MemberView[]): Content {
  const isCrowded = members.length > CAPTIONED_MAX
  const radius = isCrowded ? Math.max(4, Math.min(14, 300 / members.length)) : members.length > 5 ? 18 : 23
  const placed = members.map((member, index) => ({ member, ...positionOf(index, members.length) }))
  const lines = placed.flatMap((from, index) =>
    placed.slice(index + 1).map(to => {
      const ends = [from.member.links.find(({ id }) => id === to.member.id)]
      ends.push(to.member.links.find(({ id }) => id === from.member.id))
      const isDown = ends.some(link => link?.connected === false)
      const ofLeader = [from, to].some(({ member }) => member.role === 'leader')
      if (ends.every(link => link === undefined) || (isCrowded && !isDown && !ofLeader)) return undefined
      return svg('line', { class: isDown ? 'down' : 'up', x1: from.x, y1: from.y, x2: to.x, y2: to.y })
    }),
  )
  const circles = placed.map(({ member, x, y }) => {
    const [tone, role] = lookOf(member)
    return svg(
      'g',
      { class: `${tone}${member.role === 'leader' ? ' leader' : ''}` },
      svg('title', {}, `${member.name}: ${role}`),
      svg('circle', { cx: x, cy: y, r: radius }),
      radius >= 10 && svg('text', { class: 'id', x, y, 'font-size': 0.8 * radius }, `${member.id ?? ''}`),
      !isCrowded && svg('text', { x, y: y < HEIGHT / 2 ? y - radius - 11 : y + radius + 12 }, role),
    )
  })
  const label = 'The members and their links. The card of each member has the same facts.'
  const attributes = { class: 'ensemble', viewBox: `0 0 ${WIDTH} ${HEIGHT}`, role: 'img', 'aria-label': label }
  const legend = h('div', { class: 'legend' }, swatch('line up', 'link'), swatch('line down', 'link down'))
  return [svg('svg', attributes, lines, circles), members.some(({ links }) => links.length > 0) && legend]
}

/** On an ellipse, clockwise from the top. Two members are side by side, and three fill the height. */
function positionOf(index: number, total: number): { readonly x: number; readonly y: number } {
  if (total === 1) return { x: WIDTH / 2, y: HEIGHT / 2 }
  const angle = (2 * Math.PI * index) / total - (total === 2 ? Math.PI : Math.PI / 2)
  const [halfWidth, halfHeight, down] =
    total > CAPTIONED_MAX ? [180, 108, 0] : total === 3 ? [115, 100, 25] : [130, 80, 0]
  const [x, y] = [WIDTH / 2 + halfWidth * Math.cos(angle), HEIGHT / 2 + down + halfHeight * Math.sin(angle)]
  return { x: Math.round(x), y: Math.round(y) }
}

/** A chart shows at least this many steps, and its headline is the mean of the last few. */
const STEPS_MIN = 30
const STEPS_OF_HEADLINE = 5

interface Series {
  readonly style: string
  readonly values: readonly (number | undefined)[]
}

export function activityCharts({ measured, stepMs, steps }: ActivityView): Content {
  const missing = [h('h2', {}, 'Writes and latency'), soft('No member reports them.')]
  if (!measured) return h('div', { class: 'card stack empty' }, missing)
  const column = (name: keyof ActivityStep) => steps.map(step => step[name])
  const [writes, mean] = [column('writesPerSecond'), column('meanMs')]
  const latency = [
    { style: 'slowest', values: column('maxMs') },
    { style: 'mean', values: mean },
  ]
  const legend = [swatch('mean', 'mean'), swatch('slowest', 'slowest')]
  return [
    chart('Writes', 'per second', recentOf(writes), [{ style: 'writes', values: writes }], stepMs),
    chart('Latency of writes', 'ms', recentOf(mean), latency, stepMs, legend),
  ]
}

function recentOf(values: Series['values']): number | undefined {
  const recent = values.slice(-STEPS_OF_HEADLINE).filter(value => value !== undefined)
  return recent.length === 0 ? undefined : recent.reduce((sum, value) => sum + value) / recent.length
}

function chart(
  title: string,
  unit: string,
  recent: number | undefined,
  series: readonly Series[],
  stepMs: number,
  legend?: Content,
): Content {
  const width = Math.max(STEPS_MIN, series[0]!.values.length)
  const highest = Math.max(0, ...series.flatMap(({ values }) => values.map(value => value ?? 0)))
  const top = roundedUp(highest)
  const bars = series.map(({ style, values }) => {
    const bar = (value = 0, index: number) =>
      value > 0 ? `M${width - values.length + index} 100v-${Math.max(1.5, (100 * value) / top).toFixed(1)}h.8V100z` : ''
    return svg('path', { class: style, d: values.map(bar).join('') })
  })
  const span = duration(width * stepMs)
  const label = `${title} in the last ${span}: at most ${figure(highest)} ${unit}`
  const attributes = { viewBox: `0 0 ${width} 100`, preserveAspectRatio: 'none', role: 'img', 'aria-label': label }
  const headline = h('p', { class: 'push' }, h('b', { class: 'answer' }, figure(recent)), ` ${unit}`)
  return card(
    h('div', { class: 'row' }, h('h2', {}, title), headline),
    h(
      'div',
      { class: 'chart' },
      h('div', { class: 'scale' }, h('span', {}, figure(top)), h('span', {}, '0')),
      svg('svg', attributes, bars),
      h('div', { class: 'axis' }, `${span} ago`, h('div', { class: 'legend' }, legend), 'now'),
    ),
  )
}

/** The next of 1, 2, 5, 10, 20 and so on. */
function roundedUp(value: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, value)))
  return power * [1, 2, 5, 10].find(factor => factor * power >= value)!
}

function figure(value: number | undefined): string {
  return value === undefined ? NONE : count(Number(value.toFixed(value < 10 ? 1 : 0)))
}
