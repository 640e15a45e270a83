/** The locks screen: each lock with its holders and its wait queue. */
import type { Contender, LockView } from './answers.js'
import { type Content, h } from './dom.js'
import { listScreen } from './list-screen.js'
import type { Screen } from './route.js'
import { badge, card, count, pathLink, remainder, sessionLink, soft, table, time } from './widgets.js'

export function locksScreen(): Screen {
  return listScreen('Locks', 'Filter by path or session', {
    locks: list => [list.rows.map(lockCard), remainder(list, 'No lock is held that matches.')],
  })
}

export function lockCard({ path, kind, holders, waiters }: LockView): Content {
  const rowOf = (position: Content, contender: Contender) => [
    pathLink(contender.path, contender.name || '(no name)'),
    [position, contender.mode !== undefined && [' ', badge('plain', contender.mode)]],
    contender.session !== undefined && sessionLink(contender.session),
    time(contender.since),
  ]
  const rows = [
    ...holders.rows.map(holder => rowOf(badge('good', 'holds'), holder)),
    ...waiters.rows.map((waiter, index) => rowOf(badge('warn', `waits, no. ${index + 1}`), waiter)),
  ]
  const summary = `${kind}: ${count(holders.total)} holding, ${count(waiters.total)} waiting`
  const hidden = holders.total + waiters.total - rows.length
  return card(
    h('div', { class: 'row' }, h('h2', {}, pathLink(path)), h('span', { class: 'push soft' }, summary)),
    table(`Contenders of ${path}`, ['Contender', 'Position', 'Session', 'Queued since'], rows),
    hidden > 0 && soft(`${count(hidden)} more are not shown.`),
  )
}
