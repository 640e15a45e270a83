/** The screen of one znode: its breadcrumbs, children, value and stat, and the lock that its children form. */
import type { TreeView } from './answers.js'
import { childrenPanel } from './children-panel.js'
import { button, type Content, form, h, update } from './dom.js'
import { lockCard } from './locks-screen.js'
import { currentRoute, hrefOf, type Screen } from './route.js'
import { clientOf } from './sessions-screen.js'
import { ValuePanel } from './value-panel.js'
import { card, facts, heading, sessionLink, size, time, typed } from './widgets.js'
import { askToCreate, askToDelete } from './znode-dialogs.js'

export function treeScreen(): Screen {
  const path = currentRoute().query.get('path') ?? '/'
  let shown: TreeView | undefined
  const children = childrenPanel(
    path,
    button('New child', () => askToCreate(path), { class: 'push changes' }),
  )
  const value = ValuePanel.of(path)
  const [about, lock] = [h('div', {}), h('div', {})]
  const remove = button('Delete', () => shown && askToDelete(shown), { class: 'push danger changes' })
  const stat = card(h('div', { class: 'row' }, h('h2', {}, 'Znode'), remove), about)
  const details = h('div', { class: 'stack' }, value.element, stat)
  const columns = h('div', { class: 'columns', hidden: true }, children.element, details)
  const title = heading('Tree')
  title.append(h('span', { class: 'spoken' }, ` at ${path}`))
  const top = h('div', { class: 'row' }, title, h('span', { class: 'push' }), pathField())
  return {
    element: h('div', { class: 'stack' }, top, crumbs(path), lock, columns),
    views: ['tree'],
    go: children.go,
    show({ name, view }) {
      if (name !== 'tree') return
      shown = view
      columns.hidden = false
      remove.hidden = path === '/' || view.stat.numChildren > 0
      children.show(view)
      value.follow(view.stat.mzxid)
      update(about, statOf(view))
      update(lock, view.lock && lockCard(view.lock))
    },
    fail(name) {
      // A draft outlives an election, and the deletion of its znode.
      if (name === 'tree' && !value.isEditing) columns.hidden = true
      if (name === 'tree') update(lock)
    },
  }
}

function pathField(): HTMLElement {
  const input = h('input', { 'aria-label': 'Go to path', placeholder: 'Go to path', autocapitalize: 'off' })
  const go = () => location.assign(hrefOf('tree', { path: `/${input.value.replace(/^\/|\/$/g, '')}` }))
  return form(go, { class: 'finder' }, input)
}

function crumbs(path: string): HTMLElement {
  const names = path === '/' ? [''] : path.split('/')
  const steps = names.map((name, index) => {
    const href = hrefOf('tree', { path: names.slice(0, index + 1).join('/') || '/' })
    return h(
      'li',
      {},
      h('a', { href, 'aria-current': index === names.length - 1 && 'location' }, typed(name || 'root')),
    )
  })
  return h('nav', { 'aria-label': 'Path' }, h('ol', { class: 'crumbs' }, steps))
}

function statOf({ stat, acl, owner }: TreeView): Content {
  const moment = (at: number, zxid: string) => at > 0 && [time(at), ', zxid ', h('code', {}, zxid)]
  return facts([
    ['Version', `${stat.version}`],
    ['Size', size(stat.dataLength)],
    ['Created', moment(stat.ctime, stat.czxid)],
    ['Changed', moment(stat.mtime, stat.mzxid)],
    ['Owner', stat.owner !== undefined && [sessionLink(stat.owner), owner && h('p', {}, clientOf(owner))]],
    ['ACL', acl.map(entry => h('p', {}, typed(entry)))],
  ])
}
