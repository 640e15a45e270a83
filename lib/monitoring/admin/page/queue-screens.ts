/** The queues with their depth, and the dead letters of one queue, which can be put back or discarded. */
import type { Failure, LettersView, LetterView, QueueView } from './answers.js'
import { change } from './api.js'
import { showDialog } from './dialog.js'
import { action, button, type Content, h, onAction, update } from './dom.js'
import { listScreen } from './list-screen.js'
import { found } from './recipe-screens.js'
import { currentRoute, hrefOf, type Screen } from './route.js'
import {
  announce,
  badge,
  card,
  count,
  counted,
  failureNote,
  figures,
  heading,
  pager,
  pathLink,
  relativeTime,
  soft,
  table,
  typed,
} from './widgets.js'

/** The server puts back this many letters for one request. */
const LETTERS_MAX = 1000

export function queuesScreen(): Screen {
  const path = currentRoute().query.get('path')
  if (path !== null) return lettersScreen(path)
  const example = "await new Queue(zk, '/queues/mails').put(mail)"
  const headings = ['Queue', '#Waiting', '#In progress', '#Delayed', '#Dead letters']
  return listScreen('Queues', 'Filter by path', {
    queues: list => found(list, card(table('Queues', headings, list.rows.map(queueRow))), 'queues', example),
  })
}

function queueRow({ path, waiting, inProgress, delayed, dead }: QueueView): Content[] {
  const letters = h('a', { href: hrefOf('queues', { path }) }, badge('bad', counted(dead, 'dead letter')))
  return [pathLink(path), count(waiting), count(inProgress), count(delayed), dead > 0 ? letters : '0']
}

function lettersScreen(path: string): Screen {
  let shown: LettersView | undefined
  const [depth, list, alert, pages] = [h('div', {}), h('div', {}), h('div', { role: 'alert' }), pager()]
  const title = heading('Dead letters of ')
  title.append(typed(path))
  const done = (words: string) => (): void => {
    announce(words)
    title.focus()
  }

  const putBackAll = (): void => {
    const total = shown?.total ?? 0
    const letters = total > LETTERS_MAX ? `the first ${count(LETTERS_MAX)} dead letters` : counted(total, 'dead letter')
    const effect = h('p', {}, 'They join the end of the queue, and are delivered again.')
    const act = () => change('put-back-all', { path })
    showDialog(`Put back ${letters}?`, effect, 'Put them back', act, done('The letters are put back.'))
  }
  const discard = (id: string): void => {
    const { value = '' } = shown?.rows.find(letter => letter.id === id) ?? {}
    const effect = [h('pre', {}, value), h('p', {}, 'This deletes the item. It is not delivered again.')]
    const act = () => change('discard', { path, id })
    showDialog('Discard this dead letter?', effect, 'Discard it', act, done('The letter is discarded.'))
  }
  const putBack = (id: string): void => {
    update(alert)
    change('put-back', { path, id }).then(done('The letter is put back.'), (failure: Failure) =>
      update(alert, failureNote(failure)),
    )
  }
  onAction(list, { putBack, discard })

  const all = button('Put back all', putBackAll, { class: 'push primary changes', hidden: true })
  return {
    element: h(
      'div',
      { class: 'stack' },
      h('div', { class: 'row' }, title, all),
      alert,
      depth,
      card(list, pages.element),
    ),
    views: ['letters'],
    show({ name, view }) {
      if (name !== 'letters') return
      shown = view
      all.hidden = view.total === 0
      const headings = ['Item', 'Why it failed', 'When', '#Deliveries', 'Actions']
      const none = soft(
        view.queue === undefined ? 'There is no queue at this path.' : 'This queue has no dead letters.',
      )
      update(depth, view.queue && figuresOf(view.queue))
      update(list, view.rows.length > 0 ? table('Dead letters', headings, view.rows.map(letterRow)) : none)
      pages.show(view)
    },
    fail: name => name === 'letters' && update(list),
  }
}

function figuresOf({ waiting, inProgress, delayed, dead }: QueueView): Content {
  return card(figures({ Waiting: waiting, 'In progress': inProgress, Delayed: delayed, 'Dead letters': dead }))
}

function letterRow({ id, path, value, reason, taker, deliveries, since }: LetterView): Content[] {
  return [
    pathLink(path, value || '(no data)'),
    [h('p', { class: 'error' }, typed(reason)), soft('on ', typed(taker))],
    relativeTime(since),
    count(deliveries),
    h('div', { class: 'actions changes' }, action('Put back', 'putBack', id), action('Discard', 'discard', id)),
  ]
}
