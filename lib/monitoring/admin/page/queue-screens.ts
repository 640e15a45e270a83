/** The queues with their depth and their controls, and the dead letters of one queue. */
import type { LettersView, LetterView, QueueView } from './answers.ts'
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
  const path = currentRoute().query.get('path')
  if (path !== null) return lettersScreen(path)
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
  return [name, count(waiting), count(inProgress), count(delayed), dead > 0 ? letters : '0', controlsOf(queue)]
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
  const { waiting, inProgress, delayed, dead } = queue
  return card(
    figures({ Waiting: waiting, 'In progress': inProgress, Delayed: delayed, 'Dead letters': dead }),
    h('div', { class: 'row' }, pauseOf(queue), h('div', { class: 'push' }, controlsOf(queue))),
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
