/** The lists of one queue, each with pages and a search: waiting, running and delayed items, and dead letters. */
import type {
  Failure,
  ItemSearch,
  ItemsView,
  ItemView,
  LettersView,
  LetterView,
  QueuePage,
  QueueView,
} from './answers.ts'
import { showDialog } from './dialog.ts'
import { action, button, type Content, h, onAction, replace, update } from './dom.ts'
import { controlsFor, controlsOf, pauseOf, queuesScreen, TITLES, writeOf } from './queue-screens.ts'
import { currentRoute, hrefOf, refine, type Screen } from './route.ts'
import {
  badge,
  card,
  count,
  counted,
  figures,
  filterField,
  heading,
  NONE,
  note,
  pager,
  pathLink,
  relativeTime,
  soft,
  table,
  typed,
} from './widgets.ts'
import { Writer } from './writer.ts'

/** The list that the route names, or else all queues. */
export function queuesOrListScreen(): Screen {
  const { query } = currentRoute()
  const [path, status] = [query.get('path'), query.get('status')]
  if (path === null) return queuesScreen()
  return status === null ? lettersScreen(path) : itemsScreen(path, status)
}

function listLink(path: string, status: string, filter = ''): Content {
  return h('a', { href: hrefOf('queues', { path, status, filter }) }, TITLES.get(status))
}

/** What all lists have around their rows. */
function queueList(path: string, name: string, ...actions: Content[]) {
  let queue: QueueView | undefined
  let offset = currentRoute().query.get('offset')
  const [depth, about, list, progress] = [h('div', {}), h('div', {}), h('div', {}), h('div', {})]
  const field = filterField('Find by key, id or value')
  const pagers = [pager(), pager()] as const
  // A screen reader needs the position once.
  pagers[1].element.querySelector('[role=status]')!.removeAttribute('role')
  const title = heading(`${name} of `)
  title.append(typed(path))
  onAction(
    depth,
    controlsFor(() => queue!),
  )
  const rows = card(
    h('div', { class: 'row' }, field.element),
    about,
    pagers[0].element,
    list,
    pagers[1].element,
    progress,
  )
  return {
    element: h('div', { class: 'stack' }, h('div', { class: 'row' }, title, actions), depth, rows),
    list,
    progress,
    go(query: URLSearchParams): void {
      field.go(query)
      if (offset !== query.get('offset')) scrollTo(0, 0)
      offset = query.get('offset')
    },
    show<Row>(view: QueuePage<Row>, headings: readonly string[], rowOf: (row: Row) => Content[], none: string): void {
      queue = view.queue
      const { search } = view
      const why = queue === undefined ? 'There is no queue at this path.' : search ? 'No item here matches.' : none
      update(depth, queue && figuresOf(queue))
      update(about, search && aboutSearch(path, search))
      update(list, view.rows.length > 0 ? table(name, headings, view.rows.map(rowOf)) : soft(why))
      for (const each of pagers) each.show(view)
      // The server has sent the last page for an empty one. The route follows, or new items would bring that back.
      if (Number(offset) > 0 && Number(offset) >= view.total) refine({ offset: `${view.offset || ''}` })
    },
    clear(): void {
      for (const part of [depth, about, list]) update(part)
      for (const each of pagers) each.show(undefined)
    },
  }
}

function aboutSearch(path: string, { searched, of, elsewhere }: ItemSearch): Content {
  const link = elsewhere && listLink(path, elsewhere === 'dead' ? '' : elsewhere, currentRoute().query.get('filter')!)
  const limit = `Values were searched in the first ${count(searched)} of ${counted(of, 'item')}.`
  return [
    link && h('p', {}, 'The item with this key or id is under ', link, '.'),
    searched < of && soft(`${limit} An exact key or id finds any item.`),
  ]
}

function figuresOf(queue: QueueView): Content {
  const { path, waiting, inProgress, delayed, dead } = queue
  const lists = [...TITLES.keys()].map((status, at) => h('span', {}, at > 0 && '· ', listLink(path, status)))
  return card(
    figures({ Waiting: waiting, 'In progress': inProgress, Delayed: delayed, 'Dead letters': dead }),
    h('div', { class: 'row' }, lists, pauseOf(queue), h('div', { class: 'push' }, controlsOf(queue))),
  )
}

const idOf = (id: string) => h('p', { class: 'soft item-id' }, typed(id))

function lettersScreen(path: string): Screen {
  let shown: LettersView | undefined
  const putBackAll = (): void => {
    const { dead, upTo } = shown!.queue!
    const effect = h(
      'p',
      {},
      'They join the end of the queue, and are delivered again. A letter without its item is only removed.',
    )
    const change = { name: 'put-back-all', parameters: { path, limit: `${dead}`, upTo: upTo.letters } } as const
    const write = writeOf('Put them back', 'Putting back…', change, 'put back')
    showDialog([`Put back ${counted(dead, 'dead letter')} of `, typed(path), '?'], effect, write)
  }
  const discardAll = (): void => {
    const { dead, upTo } = shown!.queue!
    const effect = h('p', {}, 'This deletes their items. Letters that come from now on stay.')
    const change = { name: 'discard-all', parameters: { path, limit: `${dead}`, upTo: upTo.letters } } as const
    const write = writeOf('Discard them', 'Discarding…', change, 'discarded')
    showDialog([`Discard ${counted(dead, 'dead letter')} of `, typed(path), '?'], effect, write)
  }
  const discard = (id: string): void => {
    const { value = '' } = shown?.rows.find(letter => letter.id === id) ?? {}
    const effect = [
      value !== '' && h('pre', {}, value),
      h('p', {}, 'This deletes the item. It is not delivered again.'),
    ]
    const change = { name: 'discard', parameters: { path, id } } as const
    showDialog(
      ['Discard this dead letter of ', typed(path), '?'],
      effect,
      writeOf('Discard it', 'Discarding…', change, 'The letter is discarded.'),
    )
  }
  const putBack = (id: string): void => {
    const change = { name: 'put-back', parameters: { path, id } } as const
    const writer = new Writer(progress, writeOf('Put back', 'Putting back…', change, 'The letter is put back.'))
    replace(progress, writer.element)
    // The live updates of the list would enable its buttons again.
    list.inert = true
    void writer.submit().then(() => (list.inert = false))
  }

  const all = h(
    'div',
    { class: 'row push changes', hidden: true },
    button('Discard all', discardAll, { class: 'danger' }),
    button('Put back all', putBackAll, { class: 'primary' }),
  )
  const { element, list, progress, go, show, clear } = queueList(path, 'Dead letters', all)
  onAction(list, { putBack, discard })
  return {
    element,
    views: ['letters'],
    go,
    show({ name, view }) {
      if (name !== 'letters') return
      shown = view
      // Beside a search, "all" could be read as all matches.
      all.hidden = !view.queue?.dead || view.search !== undefined
      const headings = ['Item', 'Why it failed', 'When', '#Deliveries', 'Actions']
      show(view, headings, letterRow, 'This queue has no dead letters.')
    },
    fail(name) {
      if (name !== 'letters') return
      all.hidden = true
      clear()
    },
  }
}

function letterRow({ id, path, value, reason, taker, deliveries, since }: LetterView): Content[] {
  const putBack = value !== undefined && action('Put back', 'putBack', id)
  return [
    [
      value === undefined ? soft('The item is deleted, or unreadable.') : pathLink(path, value || '(no data)'),
      idOf(id),
    ],
    [h('p', { class: 'error' }, typed(reason)), soft('on ', typed(taker))],
    relativeTime(since),
    count(deliveries),
    h('div', { class: 'actions changes' }, putBack, action('Discard', 'discard', id)),
  ]
}

/** A later put of an item's key has the same id, and is another row. */
const subjectOf = ({ id, revision }: ItemView) => `${id} ${revision}`

function itemsScreen(path: string, status: string): Screen {
  let shown: ItemsView | undefined
  const { element, list, go, show, clear } = queueList(path, TITLES.get(status) ?? 'Items')
  onAction(list, { remove: subject => showRemoval(path, shown!.rows.find(item => subjectOf(item) === subject)!) })
  return {
    element,
    views: ['items'],
    go,
    show({ name, view }) {
      if (name !== 'items') return
      shown = view
      show(view, ['Item', 'When', 'Last error', '#Deliveries', 'Actions'], itemRow, 'There are no such items.')
    },
    fail: name => name === 'items' && clear(),
  }
}

function showRemoval(path: string, { id, revision, value, takenAt, hasLaterPut }: ItemView): void {
  const isRunning = takenAt !== undefined
  const change = { name: 'remove', parameters: { path, id, revision, ...(isRunning && { running: '1' }) } } as const
  const shownValue = value !== '' && h('pre', {}, value)
  const overlap = 'Its handler may work on, beside the next item of its key.'
  if (hasLaterPut) {
    const effect = [
      h('p', {}, `This ends the current run, and aborts its lease. ${overlap}`),
      h('p', {}, h('strong', {}, 'This value stays, and runs later.'), ' It was put after the run had begun.'),
      shownValue,
    ]
    const write = writeOf('End the run', 'Ending…', change, 'The run is ended. The later value stays.')
    showDialog(['End the run of this item of ', typed(path), '?'], effect, write)
    return
  }
  const effect = isRunning
    ? `This deletes the item, and aborts its lease. ${overlap}`
    : 'This deletes the item, unless it has begun to run.'
  const explain = ({ code }: Failure): Content =>
    code === 'NOT_EMPTY' &&
    note('warn', 'The item is running now.', 'You find it under ', listLink(path, 'running', id), '.')
  showDialog(
    ['Remove this item of ', typed(path), '?'],
    [shownValue, h('p', {}, `${effect} A later put of its key stays.`)],
    { ...writeOf('Remove it', 'Removing…', change, 'The item is removed.'), explain },
  )
}

function itemRow(item: ItemView): Content[] {
  const { id, path, value, hasLaterPut, putAt, dueAt, takenAt, taker, lastError, deliveries } = item
  return [
    [
      hasLaterPut &&
        h('p', {}, badge('info', 'next value'), ' Remove ends only the current run. This later put stays:'),
      pathLink(path, value || '(no data)'),
      idOf(id),
    ],
    [
      takenAt !== undefined && h('p', {}, 'taken ', relativeTime(takenAt), ' by ', typed(taker)),
      dueAt !== undefined && h('p', {}, 'due ', relativeTime(dueAt)),
      soft(hasLaterPut ? 'put again ' : 'put ', relativeTime(putAt)),
    ],
    lastError !== '' && h('p', { class: 'error' }, typed(lastError)),
    hasLaterPut ? NONE : count(deliveries),
    h('div', { class: 'actions changes' }, action('Remove', 'remove', subjectOf(item))),
  ]
}
