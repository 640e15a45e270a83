/** The overview: whether all is well, what one more failure would do, and the same facts about each member. */

import type { InspectedWork, StuckItem, WorkProblem } from '../../../model/messages/inspection.ts'
import type { CrashView, EnsembleView, MemberView, Problem } from './answers.ts'
import { type Content, h, update } from './dom.ts'
import { activityCharts, ensemblePicture, lookOf } from './overview-pictures.ts'
import { hrefOf, type Screen } from './route.ts'
import {
  badge,
  card,
  count,
  counted,
  facts,
  figures,
  heading,
  NONE,
  note,
  relativeTime,
  soft,
  type Tone,
  time,
  typed,
} from './widgets.ts'

export function overviewScreen(): Screen {
  const [verdict, members] = [h('div', { class: 'stack' }, soft('Asking the members…')), h('div', { class: 'members' })]
  const [picture, charts] = [h('div', { class: 'stack' }), h('div', { class: 'stack' })]
  const title = heading('Overview')
  title.className = 'spoken'
  let ensemble: EnsembleView | undefined
  let work: InspectedWork | undefined
  const drawVerdict = (): void => {
    if (ensemble === undefined) return
    const cards = h('div', { class: 'verdicts' }, stateCard(ensemble, work && problemsIn(work)), riskCard(ensemble))
    update(
      verdict,
      cards,
      ensemble.members.map(problemNotes),
      crashNote(ensemble.crashes),
      ensemble.verdict !== 'down' && work && workCard(work),
    )
  }
  return {
    element: h('div', { class: 'stack' }, title, verdict, h('div', { class: 'pictures' }, picture, charts), members),
    views: ['activity', 'work'],
    lost() {
      ensemble = undefined
      update(verdict, verdictCard('plain', 'Now', 'Unknown', 'This page has no connection to its server.'))
    },
    fail(name) {
      if (name !== 'work') return false
      // A problem stays until a read shows that it is gone.
      if (work && problemsIn(work) === 0) work = undefined
      drawVerdict()
      // The verdict already says why the tree cannot be read.
      return ensemble === undefined || ensemble.verdict === 'down'
    },
    show({ name, view }) {
      if (name === 'activity') update(charts, activityCharts(view))
      if (name === 'work') work = view
      if (name === 'ensemble') ensemble = view
      drawVerdict()
      if (name !== 'ensemble') return
      const totals = figures({ Members: view.members.length, Znodes: view.znodes, Sessions: view.sessions })
      update(picture, card(h('h2', {}, 'Members and links'), ensemblePicture(view.members), totals))
      update(
        members,
        view.members.map(member => memberCard(member, view)),
      )
    },
  }
}

export const problemsIn = ({ problems, stuck }: InspectedWork) => problems.total + (stuck?.total ?? 0)

function verdictCard(tone: Tone, question: string, answer: string, detail: string): Content {
  const content = [h('h2', {}, question), h('p', { class: 'answer' }, answer), h('p', {}, detail)]
  return h('section', { class: `card verdict ${tone}` }, content)
}

/** @param workProblems undefined while queues and schedules are not read. */
function stateCard(
  { verdict, store, leader, members, crashes }: EnsembleView,
  workProblems: number | undefined,
): Content {
  if (verdict === 'down') {
    const why = store?.blocking ? ' The store is the cause.' : ''
    return verdictCard('bad', 'Now', 'Not serving', `No member that answers can take a write.${why}`)
  }
  const leads = leader === undefined ? '' : `${leader} leads. `
  const unhealthy = members.filter(({ problems }) => problems.length > 0)
  if (unhealthy.length > 0) {
    const have = unhealthy.length === 1 ? `${unhealthy[0]!.name} has` : `${unhealthy.length} members have`
    return verdictCard('warn', 'Now', 'Serving, but needs attention', `${leads}${have} a problem.`)
  }
  if (store !== undefined)
    return verdictCard('warn', 'Now', 'Serving, but needs attention', `${leads}This page cannot read the store.`)
  const crash = crashes.find(({ isRecent }) => isRecent)
  if (crash !== undefined)
    return verdictCard(
      'warn',
      'Now',
      'Serving, but needs attention',
      `${leads}Member ${crash.id} has ended without a stop.`,
    )
  if (workProblems === undefined)
    return verdictCard('plain', 'Now', 'Serving', `${leads}Queues and schedules are not read yet.`)
  if (workProblems > 0) {
    const detail = `${leads}Queues and schedules have ${counted(workProblems, 'problem')}.`
    return verdictCard('warn', 'Now', 'Serving, but needs attention', detail)
  }
  const all = members.length === 1 ? 'It reports no problem.' : `All ${members.length} members are up.`
  return verdictCard('good', 'Now', 'All is well', leads + all)
}

function riskCard({ quorum, members }: EnsembleView): Content {
  if (quorum === undefined) return undefined
  const { voters, caughtUp, needed } = quorum
  const question = caughtUp.length < voters.length ? 'If one more member fails' : 'If a member fails'
  const present = `${caughtUp.length} of ${counted(voters.length, 'voter')} ${caughtUp.length === 1 ? 'is' : 'are'} up.`
  if (needed.length === 0)
    return verdictCard('good', question, 'The others keep serving', `${present} Any one of them may fail.`)
  const names = needed.map(id => `member ${id}`).join(' or ')
  const missing = voters.filter(id => !caughtUp.includes(id)).map(id => `member ${id}`)
  const more = voters.length < 3 ? 'Three voters would survive a failure.' : ''
  const remedy = missing.length > 0 ? `Bring back ${missing.join(' and ')}.` : more
  const why = members.length === 1 ? 'This is the only member.' : `${present} Without ${names} there is no quorum.`
  return verdictCard(members.length === 1 ? 'plain' : 'warn', question, 'The ensemble stops', `${why} ${remedy}`)
}

/** One note for all problems of a member with the same code. */
function problemNotes({ name, problems }: MemberView): Content {
  return [...new Set(problems.map(({ code }) => code))].map(code => {
    const same = problems.filter(each => each.code === code)
    const [{ message, next, seenBy }] = same as [Problem]
    return note(
      same.some(({ blocking }) => blocking) ? 'bad' : 'warn',
      `${name}: ${code}`,
      h('p', {}, seenBy !== undefined && `Member ${seenBy} reports: `, h('bdi', {}, message)),
      h('p', {}, h('b', {}, 'What to do: '), `${next}.`),
    )
  })
}

function crashNote(crashes: readonly CrashView[]): Content {
  if (crashes.length === 0) return undefined
  const lines = crashes.map(({ id, at, service, address, host }) => {
    const names = typed([service, host, address].filter(name => name !== undefined).join(', '))
    return h('p', {}, `Member ${id} (`, names, ') ended without a stop at ', time(at), ', ', relativeTime(at), '.')
  })
  const next = "Read that process's log and exit code. It has crashed, was killed, or was frozen or cut off for long."
  const tone = crashes.some(({ isRecent }) => isRecent) ? 'warn' : 'plain'
  return note(tone, 'Crashes of the last day', lines, h('p', {}, h('b', {}, 'What to do: '), next))
}

/** The totals of queues and schedules, and each problem with a link to its screen. */
function workCard(work: InspectedWork): Content {
  const { queues, schedules, waiting, running, dead, problems, stuck } = work
  const [rows, total, partial] = [[...(stuck?.rows ?? []), ...problems.rows], problemsIn(work), problems.partial]
  if (queues + schedules === 0 && !partial) return undefined
  return card(
    h('h2', {}, 'Queues and schedules'),
    figures({ Queues: queues, Waiting: waiting, 'In progress': running, 'Dead letters': dead, Schedules: schedules }),
    rows.map(problem => {
      const [href, title, detail] = describe(problem)
      return h('p', {}, badge('warn', title), ' ', h('a', { href }, typed(problem.path)), ' ', detail)
    }),
    total > rows.length && soft(`And ${counted(total - rows.length, 'more problem')}.`),
    partial && soft('The search has stopped at its limit, so it may have missed a problem.'),
  )
}

function describe(problem: WorkProblem | StuckItem): readonly [href: string, title: string, detail: Content] {
  const { path } = problem
  const schedule = hrefOf('schedules', { filter: path })
  switch (problem.kind) {
    case 'stuck': {
      const detail = [
        'is still running the item ',
        typed(problem.id),
        ', which was taken ',
        relativeTime(problem.since),
        '.',
      ]
      return [hrefOf('queues', { path, status: 'running' }), 'stuck', detail]
    }
    case 'dead-letters':
      return [hrefOf('queues', { path }), 'dead letters', `has given up on ${counted(problem.count, 'item')}.`]
    case 'paused': {
      const detail = [
        'was paused ',
        relativeTime(problem.since),
        `, and has ${counted(problem.count, 'waiting item')}.`,
      ]
      return [hrefOf('queues', { filter: path }), 'paused', detail]
    }
    case 'backlog': {
      const detail = [
        `has ${counted(problem.count, 'waiting item')}. The oldest is from `,
        relativeTime(problem.since),
        '.',
      ]
      return [hrefOf('queues', { filter: path }), 'backlog', detail]
    }
    case 'failing': {
      const { count, succeeded } = problem
      const success = succeeded !== undefined && [' The last success was ', relativeTime(succeeded), '.']
      return [schedule, 'failing', [`has failed in its last ${count === 1 ? 'run' : counted(count, 'run')}.`, success]]
    }
    case 'overdue':
      return [schedule, 'overdue', ['has not begun the run that was due ', relativeTime(problem.since), '.']]
    case 'no-process':
      return [schedule, 'no process', 'has no process that can run it.']
  }
}

function memberCard(member: MemberView, { members }: EnsembleView): Content {
  const { name, service, host, release, address, server, zxid, lag, clients, watches, safeToStop, problems } = member
  const [tone, role] = lookOf(member)
  const codes = [...new Set(problems.map(({ code }) => code))]
  const anyHas = (field: keyof MemberView) => members.some(each => each[field] !== undefined)
  // With the URL of a store, `server` is the address of a peer port.
  const hasClientPorts = members.some(each => each.server?.includes('://') === false)
  return h(
    'section',
    { class: `card stack ${tone}`, 'aria-label': name },
    h('div', { class: 'row' }, h('h2', {}, name), h('span', { class: 'push' }, badge(tone, role))),
    facts([
      ['Service', anyHas('service') && (service === undefined ? NONE : typed(service))],
      ['Host', anyHas('host') && (host === undefined ? NONE : typed(host))],
      ['Release', anyHas('release') && (release === undefined ? NONE : typed(release))],
      ['Address', anyHas('address') && (address === undefined ? NONE : typed(address))],
      ['Client port', hasClientPorts && (server === undefined ? NONE : typed(server))],
      ['Links', members.some(({ links }) => links.length > 0) && linksOf(member)],
      ['Last write', zxid === undefined ? NONE : h('code', {}, zxid)],
      ['Lag', lag === undefined ? NONE : lag === 0 ? 'none' : counted(lag, 'write')],
      ['Clients', count(clients)],
      ['Watches', count(watches)],
      ['Safe to stop', safeToStop === undefined ? NONE : safeToStop ? 'yes' : 'no'],
      ['Problems', codes.length > 0 && h('div', { class: 'row' }, ...codes.map(code => badge('warn', code)))],
    ]),
  )
}

function linksOf({ links }: MemberView): Content {
  const down = links.filter(({ connected }) => !connected)
  const badges = down.length < links.length && down.map(({ id }) => badge('bad', `none to member ${id}`))
  return h('div', { class: 'row' }, `${links.length - down.length} of ${links.length} up`, badges)
}
