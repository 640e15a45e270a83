/** The queues with their depth, and the controls of a whole queue: pause, resume and purge. */
import type { QueueView } from './answers.ts'
import type { Change } from './api.ts'
import { showDialog } from './dialog.ts'
import { action, type Content, h, onAction } from './dom.ts'
import { listScreen } from './list-screen.ts'
import { found } from './recipe-screens.ts'
import { hrefOf, type Screen } from './route.ts'
import { badge, card, count, counted, pathLink, relativeTime, table, typed } from './widgets.ts'
import type { Write } from './writer.ts'

/** By the route's `status`, which the dead letters lack. */
export const TITLES = new Map([
  ['waiting', 'Waiting items'],
  ['running', 'Items in progress'],
  ['delayed', 'Delayed items'],
  ['', 'Dead letters'],
])

export function queuesScreen(): Screen {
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

export function pauseOf({ pausedAt }: QueueView): Content {
  return pausedAt !== undefined && h('p', {}, badge('warn', 'paused'), ' ', relativeTime(pausedAt))
}

export function controlsOf({ path, pausedAt, waiting, delayed }: QueueView): Content {
  const toggle = pausedAt === undefined ? action('Pause queue', 'pause', path) : action('Resume queue', 'resume', path)
  return h('div', { class: 'actions changes' }, waiting + delayed > 0 && action('Purge', 'purge', path), toggle)
}

/** @param outcome as in `Write` */
export function writeOf(verb: string, progress: string, change: Change, outcome: string): Write {
  return {
    verb,
    progress,
    change: () => change,
    outcome: () => outcome,
    done: () => document.querySelector('h1')?.focus(),
  }
}

/** The handlers of `controlsOf`. */
export function controlsFor(queueAt: (path: string) => QueueView): Record<string, (path: string) => void> {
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
