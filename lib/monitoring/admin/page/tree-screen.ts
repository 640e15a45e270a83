/** The tree at the left, and at the right the selected znode: its value, history, children, lock and stat. */
import type { Changed, ChildrenView, Failure, TreeView } from './answers.ts'
import { presentValue, read } from './api.ts'
import { showFirstValueDialog, showNewChildDialog, showReplacingDialog, versionOf } from './dialog.ts'
import { button, type Content, form, h, replace, update } from './dom.ts'
import { HistoryPanel } from './history-panel.ts'
import { clientOf } from './list-screen.ts'
import { lockCard } from './recipe-screens.ts'
import { hrefOf, type Screen } from './route.ts'
import { TreeOutline } from './tree-outline.ts'
import { changesOf } from './value-editor.ts'
import { discardDraft, ValuePanel } from './value-panel.ts'
import {
  badge,
  card,
  childPath,
  count,
  counted,
  facts,
  failureNote,
  filterField,
  heading,
  NONE,
  pager,
  parentPath,
  pathLink,
  sessionLink,
  size,
  soft,
  table,
  time,
  typed,
} from './widgets.ts'
import { showWarning } from './writer.ts'

/** @param reconnect called when the parameters have changed. */
export function treeScreen(reconnect: () => void): Screen {
  let znode: ReturnType<typeof znodePanels> | undefined
  const outline = new TreeOutline(reconnect)
  const [title, place, right] = [heading('Tree'), h('span', { class: 'spoken' }), h('div', {})]
  title.append(place)
  const left = h('div', { class: 'stack side' }, h('div', { class: 'row' }, title, pathField()), outline.element)
  return {
    element: h('div', { class: 'explorer' }, left, right),
    views: ['branches', 'tree'],
    parameters: () => ({ open: outline.open }),
    go(query) {
      const path = query.get('path') ?? '/'
      outline.select(path)
      if (znode?.path !== path) {
        const losesFocus = znode !== undefined && !left.contains(document.activeElement)
        znode = znodePanels(path)
        update(place, ` at ${path}`)
        replace(right, znode.element)
        if (losesFocus) title.focus()
      }
      znode.go(query)
    },
    show({ name, view }) {
      if (name === 'branches') outline.show(view)
      if (name === 'tree') znode?.show(view)
    },
    fail: (name, failure) => name === 'tree' && znode?.fail(failure),
  }
}

function znodePanels(path: string) {
  let shown: TreeView | undefined
  const [children, value, history] = [childrenPanel(path), ValuePanel.of(path), new HistoryPanel(path)]
  const [about, lock, alert] = [h('div', {}), h('div', {}), h('div', { role: 'alert' })]
  const create = button('New child', () => showNewChildDialog(path, goToChanged), { class: 'changes' })
  const remove = button('Delete', () => shown && showDeleteDialog(shown, value), { class: 'danger changes' })
  const tools = h('div', { class: 'row push' }, create, remove)
  const first = button('Set a first value', () => showFirstValueDialog(path, goToChanged), {
    class: 'primary push changes',
    hidden: true,
  })
  const stat = card(h('h2', {}, 'Details'), about)
  const present = [tools, value.element, children.element, stat]
  for (const each of present) each.hidden = true
  const top = h('div', { class: 'row' }, crumbs(path), tools, first)
  return {
    path,
    element: h('div', { class: 'stack' }, top, alert, lock, value.element, children.element, history.element, stat),
    go: children.go,
    show(view: TreeView): void {
      shown = view
      for (const each of present) each.hidden = false
      create.hidden = view.stat.owner !== undefined
      remove.hidden = path === '/'
      first.hidden = true
      children.show(view)
      value.follow(view.stat.mzxid)
      history.follow(view.stat)
      update(alert)
      update(about, statOf(view))
      update(lock, view.lock && lockCard(view.lock))
    },
    /** Returns true if the failure is about this znode, and shown beside the tree. */
    fail(failure: Failure): boolean {
      // A draft outlives an election, and the deletion of its znode.
      for (const each of present) each.hidden = each !== value.element || !value.isEditing
      if (failure.code === 'NO_NODE') history.follow('deleted')
      first.hidden = failure.code !== 'NO_NODE' || value.isEditing
      const isOwn = ['NO_NODE', 'NO_AUTH', 'BAD_ARGUMENTS'].includes(failure.code)
      update(lock)
      update(alert, isOwn && failureNote(failure))
      return isOwn
    },
  }
}

function pathField(): HTMLElement {
  const input = h('input', { 'aria-label': 'Go to path', placeholder: 'Go to path', autocapitalize: 'off' })
  const go = async (): Promise<void> => {
    const text = input.value
    // The screen of the path shows why the server cannot answer.
    const located = await read('locate', { text }).catch(() => undefined)
    if (input.isConnected && input.value === text) goTo(located?.path ?? `/${text.trim().replace(/^\/|\/$/g, '')}`)
  }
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

const goTo = (path: string) => location.assign(hrefOf('tree', { path }))
const goToChanged = ({ path }: Changed) => goTo(path)

async function showDeleteDialog({ path, stat }: TreeView, panel: ValuePanel): Promise<void> {
  const refuse = (why: Content) => showWarning('This znode cannot be deleted.', why)
  if (stat.numChildren > 0)
    return refuse(
      `It has ${counted(stat.numChildren, 'child', 'children')}. Delete those first, or run vivarium delete -r.`,
    )
  const first = await presentValue(path).catch((failure: Failure) => failure)
  if (!panel.element.isConnected) return
  if (first !== undefined && 'code' in first) return refuse(first.message)
  const owned = stat.owner !== undefined && ' It is ephemeral: its owner may lose a lock.'
  showReplacingDialog(first, {
    path,
    title: ['Delete ', typed(path), '?'],
    shownMzxid: panel.shownMzxid ?? stat.mzxid,
    effect: present => [
      present && h('p', {}, `This deletes version ${present.version}.`, owned),
      present?.base64 ? changesOf(present, undefined) : undefined,
      panel.isEditing && soft('Your draft is discarded too.'),
    ],
    verb: 'Delete it',
    progress: 'Deleting…',
    change: present => ({ name: 'delete', parameters: { path, ...versionOf(present ?? stat) } }),
    outcome: () => `Deleted ${path}.`,
    done() {
      discardDraft(path)
      goTo(parentPath(path))
    },
  })
}

/**
 * The children of a znode as a table, one page at a time. The server filters and paginates, so 100,000 children cost
 * the browser no more than a hundred. The arrow keys move through the rows.
 */
function childrenPanel(path: string) {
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
