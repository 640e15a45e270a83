/**
 * The children of a znode, one page at a time. The server filters and paginates, so 100,000 children cost the browser
 * no more than a hundred. The arrow keys move through the rows.
 */
import type { ChildrenView, TreeView } from './answers.js'
import { button, type Content, h, update } from './dom.js'
import { refine } from './route.js'
import { badge, count, filterField, pathLink, size, soft, table } from './widgets.js'

type Target = (page: ChildrenView) => number

const steps: readonly (readonly [string, Target])[] = [
  ['First', () => 0],
  ['Previous', ({ offset, pageSize }) => Math.max(0, offset - pageSize)],
  ['Next', page => Math.min(page.offset + page.pageSize, lastOffsetOf(page))],
  ['Last', lastOffsetOf],
]

export function childrenPanel(path: string, create: HTMLElement) {
  let page: ChildrenView | undefined
  const field = filterField('Filter children')
  const [title, list, range] = [h('h2', {}), h('div', {}), h('span', { class: 'soft', role: 'status' })]
  const buttons = steps.map(([name, target]) => button(name, () => page && refine({ offset: `${target(page)}` })))
  const pager = h('div', { class: 'switch push', role: 'group', 'aria-label': 'Pages' }, buttons)
  list.addEventListener('keydown', event => moveFocus(list, event))

  const show = ({ children, stat }: TreeView): void => {
    if (children?.offset !== page?.offset) list.firstElementChild?.scrollTo(0, 0)
    page = children
    update(title, `${count(stat.numChildren)} ${stat.numChildren === 1 ? 'child' : 'children'}`)
    update(list, rowsOf(path, children))
    const { offset = 0, total = 0, rows = [] } = children ?? {}
    const isWhole = rows.length === stat.numChildren || total === 0
    update(range, !isWhole && `${count(offset + 1)} to ${count(offset + rows.length)} of ${count(total)}`)
    field.element.hidden = stat.numChildren === 0
    pager.hidden = total <= rows.length
    // A disabled button would lose the focus.
    for (const [index, [, target]] of steps.entries())
      buttons[index]!.setAttribute('aria-disabled', `${children === undefined || target(children) === offset}`)
  }
  const [top, bottom] = [h('div', { class: 'row' }, title, create), h('div', { class: 'row' }, range, pager)]
  return {
    element: h('section', { class: 'card stack children' }, top, field.element, list, bottom),
    go: field.go,
    show,
  }
}

function lastOffsetOf({ total, pageSize }: ChildrenView): number {
  return Math.max(0, Math.floor((total - 1) / pageSize) * pageSize)
}

function rowsOf(parent: string, children: ChildrenView | undefined): Content {
  if (children === undefined) return soft('The ACL does not let this page list them.')
  const rows = children.rows.map(({ name, stat }) => [
    [
      pathLink(`${parent === '/' ? '' : parent}/${name}`, name),
      stat?.owner !== undefined && [' ', badge('info', 'ephemeral')],
    ],
    count(stat?.numChildren),
    stat === undefined ? '–' : size(stat.dataLength),
  ])
  return rows.length === 0 ? soft('None to show.') : table('Children', ['Name', '#Children', '#Size'], rows)
}

function moveFocus(list: HTMLElement, event: KeyboardEvent): void {
  const links = [...list.querySelectorAll('a')]
  const at = links.indexOf(event.target as HTMLAnchorElement)
  const targets = new Map([
    ['ArrowDown', at + 1],
    ['ArrowUp', at - 1],
    ['Home', 0],
    ['End', links.length - 1],
  ])
  const target = links[targets.get(event.key) ?? -1]
  if (target === undefined) return
  event.preventDefault()
  target.focus()
}
