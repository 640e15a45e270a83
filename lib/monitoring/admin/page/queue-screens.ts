/** The queues with their depth and their controls, and the items and dead letters of one queue. */
import type { ItemsView, ItemView, LettersView, LetterView, QueueView } from './answers.ts'
import type { Change } from './api.ts'
import { showDialog } from './dialog.ts'
import { action, button, type Content, h, onAction, replace, update } from './dom.ts'
import { listScreen } from './list-screen.ts'
import { found } from './recipe-screens.ts'
import { currentRoute, hrefOf, type Screen } from './route.ts'
import {
  badge,
  card,
  count,
  counted,
  figures,
  heading,
  pager,
  pathLink,
  relativeTime,
  soft,
  table,
  typed,
} from './widgets.ts'
import { type Write, Writer } from './writer.ts'

export function queuesScreen(): Screen {
  const { query } = currentRoute()
  const [path, status] = [query.get('path'), query.get('status')]
  if (path !== null) return status === null ? lettersScreen(path) : itemsScreen(path, status)
  let shown: readonly QueueView[] = []
  const example = "await new Queue(zk, '/queues/mails').put(mail)"
  const headings = ['Queue', '#Waiting', '#In progress', '#Delayed', '#Dead letters', 'Actions']
  const screen = listScreen('Queues', 'Filter by path', {
    queues(list) {
      shown = list.rows
      return found(list, card(table('Queues', headings, list.rows.map(queueRow))), 'queues', example)
    },
  })
  const content = screen.element.lastElementChild as HTMLElement
  onAction(
    content,
    controlsFor(path => shown.find(queue => queue.path === path)!),
  )
  return screen
}

function queueRow(queue: QueueView): Content[] {
  const { path, waiting, inProgress, delayed, dead } = queue
  const letters = h('a', { href: hrefOf('queues', { path }) }, badge('bad', counted(dead, 'dead letter')))
  const name = [pathLink(path), pauseOf(queue)]
  const items = (status: string, number: number): Content => {
    const label = `${TITLES.get(status)} of ${path}: ${count(number)}`
    return number > 0 ? h('a', { href: hrefOf('queues', { path, status }), 'aria-label': label }, count(number)) : '0'
  }
  const counts = [items('waiting', waiting), items('running', inProgress), items('delayed', delayed)]
  return [name, ...counts, dead > 0 ? letters : '0', controlsOf(queue)]
}

function pauseOf({ pausedAt }: QueueView): Content {
  return pausedAt !== undefined && h('p', {}, badge('warn', 'paused'), ' ', relativeTime(pausedAt))
}

function controlsOf({ path, pausedAt, waiting, delayed }: QueueView): Content {
  const toggle = pausedAt === undefined ? action('Pause queue', 'pause', path) : action('Resume queue', 'resume', path)
  return h('div', { class: 'actions changes' }, waiting + delayed > 0 && action('Purge', 'purge', path), toggle)
}

/** @param outcome as in `Write` */
function writeOf(verb: string, progress: string, change: Change, outcome: string): Write {
  return {
    verb,
    progress,
    change: () => change,
    outcome: () => outcome,
    done: () => document.querySelector('h1')?.focus(),
  }
}

/** The handlers of `controlsOf`. */
function controlsFor(queueAt: (path: string) => QueueView): Record<string, (path: string) => void> {
  return {
    pause(path) {
      const effect = h('p', {}, 'No worker takes an item until you resume it. Running items finish, and puts go on.')
      const change = { name: 'pause', parameters: { path } } as const
      showDialog(['Pause ', typed(path), '?'], effect, writeOf('Pause it', 'Pausing…', change, `${path} is paused.`))
    },
    resume(path) {
      const effect = h('p', {}, `The workers go on, with ${counted(queueAt(path).waiting, 'waiting item')}.`)
      const change = { name: 'resume', parameters: { path } } as const
      showDialog(
        ['Resume ', typed(path), '?'],
        effect,
        writeOf('Resume it', 'Resuming…', change, `${path} is resumed.`),
      )
    },
    purge(path) {
      const { waiting, delayed, upTo } = queueAt(path)
      const title = [`Delete ${counted(waiting + delayed, 'item')} of `, typed(path), '?']
      const which = `${count(waiting)} waiting and ${count(delayed)} delayed.`
      const effect = h('p', {}, `${which} Running items, dead letters and items that are put from now on stay.`)
      const change = { name: 'purge', parameters: { path, limit: `${waiting + delayed}`, upTo: upTo.items } } as const
      showDialog(title, effect, writeOf('Delete them', 'Deleting…', change, 'deleted'))
    },
  }
}

function lettersScreen(path: string): Screen {
  let shown: LettersView | undefined
  const [depth, list, progress, pages] = [h('div', {}), h('div', {}), h('div', {}), pager()]
  const title = heading('Dead letters of ')
  title.append(typed(path))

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
  onAction(list, { putBack, discard })
  onAction(
    depth,
    controlsFor(() => shown!.queue!),
  )

  const all = h(
    'div',
    { class: 'row push changes', hidden: true },
    button('Discard all', discardAll, { class: 'danger' }),
    button('Put back all', putBackAll, { class: 'primary' }),
  )
  const top = h('div', { class: 'row' }, title, all)
  return {
    element: h('div', { class: 'stack' }, top, depth, card(list, pages.element, progress)),
    views: ['letters'],
    show({ name, view }) {
      if (name !== 'letters') return
      shown = view
      all.hidden = !view.queue?.dead
      const headings = ['Item', 'Why it failed', 'When', '#Deliveries', 'Actions']
      const none = soft(
        view.queue === undefined ? 'There is no queue at this path.' : 'This queue has no dead letters.',
      )
      update(depth, view.queue && figuresOf(view.queue))
      update(list, view.rows.length > 0 ? table('Dead letters', headings, view.rows.map(letterRow)) : none)
      pages.show(view)
    },
    fail(name) {
      if (name !== 'letters') return
      all.hidden = true
      for (const part of [depth, list]) update(part)
    },
  }
}

function figuresOf(queue: QueueView): Content {
  const { path, waiting, inProgress, delayed, dead } = queue
  const lists = [...TITLES, ['', 'Dead letters']].map(([status = '', title], at) =>
    h('span', {}, at > 0 && '· ', h('a', { href: hrefOf('queues', { path, status }) }, title)),
  )
  return card(
    figures({ Waiting: waiting, 'In progress': inProgress, Delayed: delayed, 'Dead letters': dead }),
    h('div', { class: 'row' }, lists, pauseOf(queue), h('div', { class: 'push' }, controlsOf(queue))),
  )
}

function letterRow({ id, path, value, reason, taker, deliveries, since }: LetterView): Content[] {
  const putBack = value !== undefined && action('Put back', 'putBack', id)
  return [
    value === undefined ? soft('The item is deleted, or unreadable.') : pathLink(path, value || '(no data)'),
    [h('p', { class: 'error' }, typed(reason)), soft('on ', typed(taker))],
    relativeTime(since),
    count(deliveries),
    h('div', { class: 'actions changes' }, putBack, action('Discard', 'discard', id)),
  ]
}

const TITLES = new Map([
  ['waiting', 'Waiting items'],
  ['running', 'Items in progress'],
  ['delayed', 'Delayed items'],
])

/** A later put of an item's key has the same id, and is another row. */
const subjectOf = ({ id, revision }: ItemView) => `${id} ${revision}`

/** The route has `after` for a later page. */
function itemsScreen(path: string, status: string): Screen {
  let shown: ItemsView | undefined
  const name = TITLES.get(status) ?? 'Items'
  const [depth, list, pages] = [h('div', {}), h('div', {}), h('div', { class: 'row' })]
  const title = heading(`${name} of `)
  title.append(typed(path))

  const remove = (subject: string): void => {
    const { id, revision, value, takenAt } = shown!.rows.find(item => subjectOf(item) === subject)!
    const isRunning = takenAt !== undefined
    const effect = isRunning
      ? 'This deletes the item, and aborts its lease. Its handler may work on, beside the next item of its key.'
      : 'This deletes the item, unless it has begun to run.'
    const change = { name: 'remove', parameters: { path, id, revision, ...(isRunning && { running: '1' }) } } as const
    showDialog(
      ['Remove this item of ', typed(path), '?'],
      [value !== '' && h('pre', {}, value), h('p', {}, `${effect} A later put of its key stays.`)],
      writeOf('Remove it', 'Removing…', change, 'The item is removed.'),
    )
  }
  onAction(list, { remove })
  onAction(
    depth,
    controlsFor(() => shown!.queue!),
  )

  const pageLink = (text: string, after = '') => h('a', { href: hrefOf('queues', { path, status, after }) }, text)
  return {
    element: h('div', { class: 'stack' }, title, depth, card(list, pages)),
    views: ['items'],
    show({ name: viewName, view }) {
      if (viewName !== 'items') return
      shown = view
      const { queue, rows, hasMore } = view
      const headings = ['Item', 'When', 'Last error', '#Deliveries', 'Actions']
      const none = soft(queue === undefined ? 'There is no queue at this path.' : 'There are no such items.')
      update(depth, queue && figuresOf(queue))
      update(list, rows.length > 0 ? table(name, headings, rows.map(itemRow)) : none)
      update(
        pages,
        currentRoute().query.has('after') && pageLink('First'),
        hasMore && pageLink('Next', rows.at(-1)!.id),
      )
    },
    fail(viewName) {
      if (viewName === 'items') for (const part of [depth, list, pages]) update(part)
    },
  }
}

function itemRow(item: ItemView): Content[] {
  const { path, value, putAt, dueAt, takenAt, taker, lastError, deliveries } = item
  return [
    pathLink(path, value || '(no data)'),
    [
      takenAt !== undefined && h('p', {}, 'taken ', relativeTime(takenAt), ' by ', typed(taker)),
      dueAt !== undefined && h('p', {}, 'due ', relativeTime(dueAt)),
      soft('put ', relativeTime(putAt)),
    ],
    lastError !== '' && h('p', { class: 'error' }, typed(lastError)),
    count(deliveries),
    h('div', { class: 'actions changes' }, action('Remove', 'remove', subjectOf(item))),
  ]
}
