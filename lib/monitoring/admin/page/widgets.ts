/** The parts that several screens share: tables, badges, links and formatted numbers. */
import type { Rows } from '../../../model/messages/inspection.ts'
import type { Failure, Paged } from './answers.ts'
import { button, type Content, h, update } from './dom.ts'
import { hrefOf, refine } from './route.ts'

export type Tone = 'good' | 'warn' | 'bad' | 'info' | 'plain'

const TYPING_PAUSE_MS = 200

/** In place of a fact that is unknown or does not apply. */
export const NONE = '–'

export const count = (value: number | undefined): string => value?.toLocaleString('en-US') ?? NONE
export const counted = (value: number, one: string, many = `${one}s`) => `${count(value)} ${value === 1 ? one : many}`
export const childPath = (parent: string, name: string) => `${parent === '/' ? '' : parent}/${name}`
export const parentPath = (path: string) => path.slice(0, Math.max(0, path.lastIndexOf('/'))) || '/'
/** An entry of a legend. It takes its colour from the same class as the shapes that it explains. */
export const swatch = (style: string, text: string) => h('span', {}, h('span', { class: `swatch ${style}` }), text)
export const badge = (tone: Tone, text: string) => h('span', { class: `badge ${tone}` }, text)
export const soft = (...content: Content[]) => h('p', { class: 'soft' }, ...content)
export const card = (...content: Content[]) => h('section', { class: 'card stack' }, ...content)
export const heading = (text: string) => h('h1', { tabindex: -1 }, text)
/** User-supplied text, isolated so that its writing direction cannot reorder the text around it. */
export const typed = (text: string) => h('bdi', { class: 'name' }, text)
export const pathLink = (path: string, text = path) => h('a', { href: hrefOf('tree', { path }) }, typed(text))

export function sessionLink(session: string, screen = 'sessions', text: Content = h('code', {}, `0x${session}`)) {
  return h('a', { href: hrefOf(screen, { filter: `0x${session}` }) }, text)
}

export function note(tone: Tone, title: string, ...content: Content[]): HTMLElement {
  return h('div', { class: `note ${tone}` }, h('strong', {}, title), ' ', ...content)
}

export function failureNote({ code, message }: Failure): HTMLElement {
  return note('bad', code, h('bdi', {}, message))
}

/** A pair without content is left out. */
export function facts(pairs: readonly (readonly [string, Content])[]): HTMLElement {
  const filled = pairs.filter(([, content]) => content !== undefined && content !== false)
  return h('dl', { class: 'facts' }, ...filled.map(([name, content]) => [h('dt', {}, name), h('dd', {}, content)]))
}

/** A heading that begins with `#` marks a numeric column. On a phone, each cell shows its heading. */
export function table(label: string, headings: readonly string[], rows: readonly (readonly Content[])[]): HTMLElement {
  const style = (column: number) => ({ class: headings[column]!.startsWith('#') && 'number' })
  const names = headings.map(text => text.replace(/^#/, ''))
  const head = names.map((name, column) => h('th', { scope: 'col', ...style(column) }, name))
  const cellOf = (cell: Content, column: number) => h('td', { ...style(column), 'data-name': names[column] }, cell)
  const body = rows.map(row => h('tr', {}, row.map(cellOf)))
  const whole = h('table', {}, h('thead', {}, h('tr', {}, head)), h('tbody', {}, body))
  return h('div', { class: 'scroll', role: 'group', 'aria-label': label, tabindex: 0 }, whole)
}

/** A note for a list that is truncated or empty. */
export function remainder({ rows, total, partial }: Rows<unknown>, none: string): Content {
  if (partial) return soft(`${count(rows.length)} of at least ${count(total)}. The search has stopped at its limit.`)
  if (total === 0) return soft(none)
  return total > rows.length && soft(`The first ${count(rows.length)} of ${count(total)}.`)
}

/** A row of figures with their names. */
export function figures(all: Readonly<Record<string, number | undefined>>): HTMLElement {
  const pairs = Object.entries(all).map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, count(value))))
  return h('dl', { class: 'figures' }, pairs)
}

const lastOffsetOf = ({ total, pageSize }: Paged<unknown>) => Math.max(0, Math.floor((total - 1) / pageSize) * pageSize)
const turns: readonly (readonly [string, (page: Paged<unknown>) => number])[] = [
  ['First', () => 0],
  ['Previous', ({ offset, pageSize }) => Math.max(0, offset - pageSize)],
  ['Next', page => Math.min(page.offset + page.pageSize, lastOffsetOf(page))],
  ['Last', lastOffsetOf],
]

/** Buttons that are bound to the route's `offset`. They are hidden while one page has all rows. */
export function pager() {
  let shown: Paged<unknown> | undefined
  const range = h('span', { class: 'soft', role: 'status' })
  const buttons = turns.map(([name, target]) => button(name, () => shown && refine({ offset: `${target(shown)}` })))
  const group = h('div', { class: 'switch push', role: 'group', 'aria-label': 'Pages' }, buttons)
  const element = h('div', { class: 'row', hidden: true }, range, group)
  const show = (page: Paged<unknown> | undefined): void => {
    shown = page
    element.hidden = page === undefined || page.total <= page.pageSize
    if (page === undefined) return
    const { offset, pageSize, total } = page
    update(range, `${count(offset + 1)} to ${count(Math.min(total, offset + pageSize))} of ${count(total)}`)
    // A disabled button would lose the focus.
    for (const [index, [, target]] of turns.entries())
      buttons[index]!.setAttribute('aria-disabled', `${target(page) === offset}`)
  }
  return { element, show }
}

/** A field that is bound to the route's `filter`. The key `/` focuses it. */
export function filterField(label: string) {
  const input = h('input', { type: 'search', maxlength: 1024, 'aria-label': label, placeholder: label })
  input.spellcheck = false
  let timer: number | undefined
  input.addEventListener('input', () => {
    clearTimeout(timer)
    timer = setTimeout(() => {
      timer = undefined
      if (input.isConnected) refine({ filter: input.value, offset: '' })
    }, TYPING_PAUSE_MS)
  })
  const go = (query: URLSearchParams): void => {
    if (timer === undefined) input.value = query.get('filter') ?? ''
  }
  return { element: h('div', { class: 'finder' }, input), go }
}

export function time(at: number): HTMLElement {
  const date = new Date(at)
  // The Swedish locale formats like ISO 8601, in the browser's time zone.
  return h('time', { datetime: date.toJSON(), title: date.toJSON() }, date.toLocaleString('sv'))
}

/** Such as "3 min ago". `refreshTimes` keeps it current. */
export function relativeTime(at: number): HTMLElement {
  const date = new Date(at)
  return h('time', { class: 'relative', datetime: date.toJSON(), title: date.toLocaleString('sv') }, distanceTo(at))
}

export function refreshTimes(): void {
  for (const each of document.querySelectorAll<HTMLTimeElement>('time.relative'))
    update(each, distanceTo(Date.parse(each.dateTime)))
}

function distanceTo(at: number): string {
  const ms = Math.round((at - Date.now()) / 1000) * 1000
  return ms === 0 ? 'now' : ms > 0 ? `in ${duration(ms)}` : `${duration(-ms)} ago`
}

export function duration(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`
  if (ms < 120_000) return `${Number((ms / 1000).toFixed(1))} s`
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`
  return ms < 172_800_000 ? `${Math.round(ms / 3_600_000)} h` : `${Math.round(ms / 86_400_000)} days`
}

export function size(bytes: number): string {
  return bytes < 10_000 ? `${count(bytes)} B` : `${count(Math.round(bytes / 1024))} KiB`
}

/** A live region for screen readers. */
export const announcer = h('div', { class: 'spoken', role: 'status' })

export function announce(text: string): void {
  announcer.textContent = text
}
