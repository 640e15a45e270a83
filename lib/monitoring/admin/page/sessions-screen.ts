/** The screens for sessions with their ephemerals, and for watches. A session id in the filter selects one session. */
import type { InspectedSession } from '../../../model/messages/inspection.js'
import type { Answers } from './answers.js'
import { type Content, h } from './dom.js'
import { listScreen } from './list-screen.js'
import type { Screen } from './route.js'
import { badge, card, count, duration, pathLink, remainder, sessionLink, soft, table, typed } from './widgets.js'

export function sessionsScreen(): Screen {
  return listScreen('Sessions', 'Filter by session, identity or path', { sessions, ephemerals })
}

export function watchesScreen(): Screen {
  return listScreen('Watches', 'Filter by path or session', { watches })
}

/** The member that a session's client is attached to, and the client's identities. */
export function clientOf({ client }: InspectedSession): Content {
  if (client === undefined) return h('span', { class: 'soft' }, 'not at a member that was asked')
  const names = client.identities.map(name => [', ', typed(name)])
  return [`${client.embedded ? 'in the process of' : 'at'} member ${client.member}`, names]
}

function sessions(list: Answers['sessions']): Content {
  const rows = list.rows.map(row => [
    sessionLink(row.session),
    clientOf(row),
    row.timeoutMs === undefined ? 'local' : duration(row.timeoutMs),
    count(row.ephemerals),
    row.client?.watches ? sessionLink(row.session, 'watches', count(row.client.watches)) : count(row.client?.watches),
  ])
  return card(
    h('h2', {}, `${count(list.total)} ${list.total === 1 ? 'session' : 'sessions'}`),
    rows.length > 0 && table('Sessions', ['Session', 'Client', '#Timeout', '#Ephemerals', '#Watches'], rows),
    remainder(list, 'No session matches.'),
  )
}

function ephemerals(list: Answers['ephemerals']): Content {
  const rows = list.rows.map(({ path, session }) => [pathLink(path), sessionLink(session)])
  return card(
    h('h2', {}, 'Ephemeral znodes'),
    rows.length > 0 && table('Ephemeral znodes', ['Path', 'Owner'], rows),
    remainder(list, 'No ephemeral znode matches.'),
  )
}

function watches(list: Answers['watches']): Content {
  const rows = list.rows.map(row => [
    pathLink(row.path),
    badge('info', row.kind),
    sessionLink(row.session),
    `${row.member}`,
  ])
  return card(
    rows.length > 0 && table('Watches', ['Path', 'Kind', 'Session', '#Member'], rows),
    remainder(list, 'No watch matches.'),
    soft('A watch is known only to the member at which its client is attached.'),
  )
}
