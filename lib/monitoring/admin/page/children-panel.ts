/**
 * The children of a znode as a table, one page at a time. The server filters and paginates, so 100,000 children cost
 * the browser no more than a hundred. The arrow keys move through the rows.
 */
import type { ChildrenView, TreeView } from './answers.ts'
import { type Content, h, update } from './dom.ts'
import {
  badge,
  childPath,
  count,
  counted,
  filterField,
  NONE,
  pager,
  pathLink,
  size,
  soft,
  table,
  typed,
} from './widgets.ts'

export function childrenPanel(path: string) {
  let offset: number | undefined
  const field = filterField('Filter children')
  const [title, list, pages] = [h('h2', {}), h('div', {}), pager()]
  const top = h('div', { class: 'row' }, title, h('span', { class: 'push' }), field.element)
  const element = h('section', { class: 'card stack children' }, top, list, pages.element)
  list.addEventListener('keydown', event => moveFocus(list, event))

  const show = ({ children, stat }: TreeView): void => {
    if (children?.offset !== offset) list.firstElementChild?.scrollTo(0, 0)
    offset = children?.offset
    element.hidden = stat.numChildren === 0
    update(title, counted(stat.numChildren, 'child', 'children'))
    update(list, rowsOf(path, children))
    pages.show(children)
  }
  return { element, go: field.go, show }
}

function rowsOf(parent: string, children: ChildrenView | undefined): Content {
  if (children === undefined) return soft('The ACL does not let this page list them.')
  const rows = children.rows.map(({ name, key, stat, preview }) => [
    [
      pathLink(childPath(parent, name), name),
      stat?.owner !== undefined && [' ', badge('info', 'ephemeral')],
      key !== undefined && soft('key ', typed(key)),
    ],
    preview === undefined ? NONE : typed(preview),
    count(stat?.numChildren),
    stat === undefined ? NONE : size(stat.dataLength),
  ])
  return rows.length === 0
    ? soft('No child matches.')
    : table('Children', ['Name', 'Value', '#Children', '#Size'], rows)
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
