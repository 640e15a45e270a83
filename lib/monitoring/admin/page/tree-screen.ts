/** The screen of one znode: its breadcrumbs, children, value and stat, and the lock that its children form. */
import type { Failure, TreeView } from './answers.js'
import { change } from './api.js'
import { childrenPanel } from './children-panel.js'
import { button, type Content, form, h, replace, update } from './dom.js'
import { clientOf, lockCard } from './list-screen.js'
import { currentRoute, hrefOf, type Screen } from './route.js'
import { toBase64 } from './value-forms.js'
import { ValuePanel } from './value-panel.js'
import { announce, card, facts, failureNote, heading, sessionLink, size, time, typed } from './widgets.js'

export function treeScreen(): Screen {
  const path = currentRoute().query.get('path') ?? '/'
  let shown: TreeView | undefined
  const children = childrenPanel(
    path,
    button('New child', () => showCreateDialog(path), { class: 'push changes' }),
  )
  const value = ValuePanel.of(path)
  const [about, lock] = [h('div', {}), h('div', {})]
  const remove = button('Delete', () => shown && showDeleteDialog(shown), { class: 'push danger changes' })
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

function showCreateDialog(parent: string): void {
  const name = h('input', { required: true, autocapitalize: 'off', spellcheck: 'false' })
  const value = h('textarea', { rows: 5, spellcheck: 'false' })
  const fields = [h('label', {}, 'Name', name), h('label', {}, 'Value as text', value)]
  const warning = h('p', { class: 'soft' }, 'It is persistent, and its ACL is open to every client.')
  showDialog(['New child of ', typed(parent)], [fields, warning], 'Create', async () => {
    const path = `${parent === '/' ? '' : parent}/${name.value}`
    await change('create', { path }, toBase64(new TextEncoder().encode(value.value)))
    announce(`Created ${path}.`)
    return path
  })
}

function showDeleteDialog({ path, stat: { version, mzxid, owner } }: TreeView): void {
  const owned = owner !== undefined && ' It is ephemeral: its owner may lose a lock.'
  const warning = h('p', {}, `This deletes version ${version}, and cannot be undone.`, owned)
  showDialog(['Delete ', typed(path), '?'], warning, 'Delete it', async () => {
    await change('delete', { path, version: `${version}`, mzxid })
    announce(`Deleted ${path}.`)
    return path.slice(0, path.lastIndexOf('/')) || '/'
  })
}

/** @param act resolves with the znode to show next. */
function showDialog(title: Content, content: Content, verb: string, act: () => Promise<string>): void {
  const alert = h('div', { role: 'alert' })
  const confirm = h('button', { class: 'primary' }, verb)
  const submit = async (): Promise<void> => {
    confirm.disabled = true
    try {
      const path = await act()
      dialog.close()
      location.assign(hrefOf('tree', { path }))
    } catch (error) {
      replace(alert, failureNote(error as Failure))
      confirm.disabled = false
      confirm.focus()
    }
  }
  const buttons = h(
    'div',
    { class: 'row' },
    button('Cancel', () => dialog.close(), { class: 'push' }),
    confirm,
  )
  const fields = form(submit, { class: 'stack' }, h('h2', { id: 'asked' }, title), content, alert, buttons)
  const dialog = h('dialog', { class: 'card', 'aria-labelledby': 'asked' }, fields)
  dialog.addEventListener('close', () => dialog.remove())
  document.body.append(dialog)
  dialog.showModal()
}
