/** The members screen: the role, lag, links and problems of each member. */
import type { EnsembleView, MemberView, Problem } from './answers.js'
import { type Content, h, update } from './dom.js'
import type { Screen } from './route.js'
import { badge, count, facts, heading, note, soft, type Tone, typed } from './widgets.js'

const tones = new Map<string, Tone>([
  ['leader', 'good'],
  ['follower', 'info'],
  ['observer', 'info'],
  ['unreachable', 'bad'],
  ['failed', 'bad'],
  ['closed', 'bad'],
])

export function membersScreen(): Screen {
  const live = h('div', { class: 'stack' }, soft('Asking the members…'))
  return {
    element: h('div', { class: 'stack' }, heading('Members'), live),
    views: [],
    show({ name, view }) {
      if (name === 'ensemble') update(live, figures(view), h('div', { class: 'members' }, view.members.map(memberCard)))
    },
  }
}

function figures({ leader = 'None', epoch, znodes, sessions }: EnsembleView): Content {
  const all = { Leader: leader, Epoch: count(epoch), Znodes: count(znodes), Sessions: count(sessions) }
  const figure = ([name, value]: [string, string]) => h('div', { class: 'card' }, h('dt', {}, name), h('dd', {}, value))
  return h('dl', { class: 'figures' }, Object.entries(all).map(figure))
}

function memberCard(member: MemberView): Content {
  const { name, role, address, server, zxid, clients, watches, safeToStop, links, problems, asked } = member
  const tone = tones.get(role) ?? 'warn'
  const linkBadges = links.map(({ id, connected }) =>
    badge(connected ? 'good' : 'bad', `${connected ? 'up' : 'down'}: member ${id}`),
  )
  return h(
    'section',
    { class: `card stack ${tone !== 'bad' && problems.length > 0 ? 'warn' : tone}`, 'aria-label': name },
    h('div', { class: 'row' }, h('h2', {}, name), h('span', { class: 'push' }, badge(tone, role))),
    facts([
      ['Address', address !== undefined && typed(address)],
      ['Client port', server !== undefined && typed(server)],
      ['Zxid', zxid !== undefined && h('code', {}, zxid)],
      ['Lag', lagOf(member)],
      ['Clients', clients !== undefined && count(clients)],
      ['Watches', watches !== undefined && count(watches)],
      ['Safe to stop', safeToStop !== undefined && (safeToStop ? 'yes' : 'no')],
      ['Links', links.length > 0 && h('div', { class: 'row' }, linkBadges)],
    ]),
    [...new Set(problems.map(({ code }) => code))].map(code =>
      problemNote(problems.filter(each => each.code === code)),
    ),
    !asked ? soft('As other members see it.') : problems.length === 0 && soft('Nothing is wrong.'),
  )
}

function lagOf({ lag, role }: MemberView): Content {
  if (lag === 0) return 'none'
  if (lag !== undefined) return `${count(lag)} ${lag === 1 ? 'transaction' : 'transactions'}`
  return ['follower', 'observer'].includes(role) && 'known to the leader'
}

/** One note for all problems with the same code. */
function problemNote(problems: readonly Problem[]): Content {
  const { code, next } = problems[0]!
  const said = ({ message, seenBy }: Problem) =>
    h('p', {}, seenBy !== undefined && h('b', {}, `Member ${seenBy}: `), h('bdi', {}, message))
  const tone = problems.some(({ blocking }) => blocking) ? 'bad' : 'warn'
  return note(tone, code, problems.map(said), h('p', {}, h('b', {}, 'Next: '), `${next}.`))
}
