/** A screen with a filter and lists, and those of sessions and watches. A session id in the filter selects it. */

import type { InspectedSession, OwnedPath, PathRows, Rows } from '../../../model/messages/inspection.ts'
import type { Answers } from './answers.ts'
import { type Content, h, update } from './dom.ts'
import { currentRoute, hrefOf, type Screen } from './route.ts'
import {
  badge,
  card,
  count,
  counted,
  duration,
  filterField,
  heading,
  NONE,
  pathLink,
  remainder,
  sessionLink,
  soft,
  table,
  typed,
} from './widgets.ts'

/** A screen with a heading, a filter, and a part for each of its views. */
export function listScreen(title: string, filter: string, parts: Parts): Screen {
  const field = filterField(filter)
  const views = Object.keys(parts) as (keyof Parts)[]
  const sections = new Map(views.map(name => [name as string, h('div', { class: 'stack' })]))
  const top = h('div', { class: 'row' }, heading(title), h('span', { class: 'push' }), field.element)
  return {
    element: h('div', { class: 'stack' }, top, [...sections.values()]),
    views,
    go: field.go,
    show({ name, view }) {
      const draw = parts[name] as ((view: object) => Content) | undefined
      if (draw !== undefined) update(sections.get(name)!, draw(view))
    },
    fail: name => sections.get(name)?.replaceChildren(),
  }
}

type Parts = { readonly [Name in keyof Answers]?: (view: Answers[Name]) => Content }

export function sessionsScreen(): Screen {
  return listScreen('Sessions', 'Filter by session, name or path', { sessions, ephemerals })
}

export function watchesScreen(): Screen {
  return listScreen('Watches', 'Filter by path or session', { watches, ensemble: missingWatches })
}

/** The member that a session's client is attached to, and the client's identities. */
export function clientOf({ client }: InspectedSession): Content {
  if (client === undefined) return h('span', { class: 'soft' }, 'at another member, or disconnected')
  const names = client.identities.map(name => [', ', typed(name)])
  return [`${client.embedded ? 'in the process of' : 'at'} member ${client.member}`, names]
}

function sessions(list: Answers['sessions']): Content {
  const rows = list.rows.map(row => [
    sessionLink(row.session),
    row.author === undefined ? NONE : typed(row.author),
    clientOf(row),
    row.timeoutMs === undefined ? 'local' : duration(row.timeoutMs),
    count(row.ephemerals),
    row.client?.watches ? sessionLink(row.session, 'watches', count(row.client.watches)) : count(row.client?.watches),
  ])
  return card(
    h('h2', {}, counted(list.total, 'session')),
    rows.length > 0 &&
      table('Sessions', ['Session', 'Service or user', 'Client', '#Timeout', '#Ephemerals', '#Watches'], rows),
    remainder(list, 'No session matches.'),
  )
}

/** Replaces the rows of each bus by one line, unless the filter is a path. */
function foldBuses<Row extends OwnedPath>(list: PathRows<Row>, one: string, many?: string): [Rows<Row>, Content] {
  const { name, query } = currentRoute()
  const { buses = [] } = list
  if (query.get('filter')?.startsWith('/')) return [list, undefined]
  const total = buses.reduce((left, bus) => left - bus.count, list.total)
  const lines = buses.map(bus => {
    const link = h('a', { href: hrefOf(name, { filter: bus.path }) }, counted(bus.count, one, many))
    return soft('The bus ', typed(bus.path), ' has ', link, '.')
  })
  return [{ ...list, rows: list.rows.filter(({ bus }) => bus === undefined), total }, buses.length > 0 && lines]
}

function ephemerals(all: Answers['ephemerals']): Content {
  const [list, buses] = foldBuses(all, 'ephemeral znode')
  const rows = list.rows.map(({ path, session }) => [pathLink(path), sessionLink(session)])
  return card(
    h('h2', {}, 'Ephemeral znodes'),
    rows.length > 0 && table('Ephemeral znodes', ['Path', 'Owner'], rows),
    remainder(list, buses ? 'Only buses have any.' : 'No ephemeral znode matches.'),
    buses,
  )
}

function missingWatches({ members }: Answers['ensemble']): Content {
  const isWhole = members.length === 1 || members.every(({ server }) => server !== undefined)
  return !isWhole && soft('Some members list their watches only on their own admin page.')
}

function watches(all: Answers['watches']): Content {
  const [list, buses] = foldBuses(all, 'watch', 'watches')
  const rows = list.rows.map(row => [
    pathLink(row.path),
    badge('info', row.kind),
    sessionLink(row.session),
    `${row.member}`,
  ])
  return card(
    rows.length > 0 && table('Watches', ['Path', 'Kind', 'Session', '#Member'], rows),
    remainder(list, buses ? 'Only buses have any.' : 'No watch matches.'),
    buses,
  )
}
