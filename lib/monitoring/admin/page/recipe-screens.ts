/** The screens of services, leaders and locks, schedules and rate limits. Each row links to its znode. */
import type { Rows } from '../../../model/messages/inspection.ts'
import type { Answers, Contender, LimitView, LockView, RunView, ScheduleView, ServiceView } from './answers.ts'
import { showDialog } from './dialog.ts'
import { action, type Content, h, onAction, svg, update } from './dom.ts'
import { listScreen } from './list-screen.ts'
import { currentRoute, hrefOf, type Screen } from './route.ts'
import {
  badge,
  card,
  count,
  counted,
  duration,
  NONE,
  parentPath,
  pathLink,
  relativeTime,
  remainder,
  sessionLink,
  soft,
  table,
  time,
  typed,
} from './widgets.ts'

const FILTER = 'Filter by path'

/** The rows of a screen, or else the code that makes some. */
export function found(list: Rows<unknown>, content: Content, things: string, example: string): Content {
  const help = list.partial && soft('To find one that is missing, enter its whole path.')
  if (list.rows.length > 0) return [content, remainder(list, ''), help]
  const isFiltered = Boolean(currentRoute().query.get('filter')?.trim())
  const hint = [soft('One appears here as soon as a process uses it:'), h('p', {}, h('code', {}, example))]
  return h(
    'div',
    { class: 'card stack empty' },
    h('h2', {}, `No ${things} found`),
    help || (isFiltered ? soft('None matches the filter.') : hint),
  )
}

type Shown = Partial<Pick<Answers, 'ensemble' | 'serviceNames' | 'services'>>

/** First the services that members and clients name in their option `service`, then each `Group`. */
export function servicesScreen(): Screen {
  const example = "await new Group(zk, '/services/api').join({ address })"
  const screen = listScreen('Services', 'Filter by name or path', {})
  const content = screen.element.appendChild(h('div', { class: 'stack' }))
  let shown: Shown = {}
  const draw = (name: string, view: unknown): void => {
    shown = { ...shown, [name]: view }
    const filter = currentRoute().query.get('filter') ?? ''
    const named = namedCard(shown, filter)
    const { services: groups } = shown
    const cards = groups?.rows.map(group => (group.isBus && group.path !== filter ? busLine(group) : groupCard(group)))
    update(content, named, groups && found(groups, cards, named ? 'groups' : 'services', example))
  }
  return {
    ...screen,
    views: ['serviceNames', 'services'],
    show: ({ name, view }) => draw(name, view),
    fail: name => draw(name, undefined),
  }
}

function namedCard({ ensemble, serviceNames }: Shown, filter: string): Content {
  const members = ensemble?.members ?? []
  const ofSessions = new Map(serviceNames?.rows.map(({ service, hosts }) => [service, hosts]))
  const ofMembers = members.flatMap(({ service }) => (service?.includes(filter) ? service : []))
  const rows = [...new Set([...ofSessions.keys(), ...ofMembers])].sort().map(service => {
    const { rows: hosts = [], total = 0 } = ofSessions.get(service) ?? {}
    const ids = members.filter(member => member.service === service).map(({ id }) => id)
    return [
      h('a', { href: hrefOf('sessions', { filter: `${service}/` }) }, typed(service)),
      ids.join(', ') || 'none, only clients',
      [
        hosts.map(host => h('p', {}, typed(host))),
        total > hosts.length && soft(`and ${count(total - hosts.length)} more`),
        total === 0 && NONE,
      ],
    ]
  })
  if (rows.length === 0) return undefined
  return card(
    table('Services', ['Service', 'Members', 'Hosts with a session'], rows),
    serviceNames?.total
      ? remainder(serviceNames, '')
      : serviceNames?.partial && soft('This page cannot list the services of clients.'),
  )
}

function busLine({ path, instances }: ServiceView): Content {
  const link = h('a', { href: hrefOf('services', { filter: path }) }, counted(instances.total, 'instance'))
  return soft('The bus ', typed(parentPath(path)), ' has ', link, '.')
}

function groupCard({ path, instances: { rows, total } }: ServiceView): Content {
  const up = rows.filter(({ health }) => health === 'up').length
  const summary = total > rows.length ? `${up} of the first ${rows.length} up` : `${up} of ${total} up`
  const cells = rows.map(instance => [
    pathLink(instance.path, instance.name),
    badge(instance.health === 'up' ? 'good' : 'bad', instance.health),
    typed(instance.address || NONE),
    typed(instance.data),
    relativeTime(instance.since),
  ])
  const all = h('a', { href: hrefOf('services', { filter: path }) }, 'Show only this service')
  return card(
    titleRow(path, badge(up === rows.length ? 'good' : up === 0 ? 'bad' : 'warn', summary)),
    h(
      'div',
      { class: 'aligned' },
      table(`Instances of ${path}`, ['Instance', 'Health', 'Address', 'Data', 'Joined'], cells),
    ),
    total > rows.length && soft(`The first ${count(rows.length)} of ${count(total)} instances. `, all),
  )
}

function titleRow(path: string, summary: Content): Content {
  return h('div', { class: 'row' }, h('h2', {}, pathLink(path)), h('span', { class: 'push soft' }, summary))
}

const kindOf = ({ kind }: LockView) => (kind === 'Lock or election' ? 'Leader or lock' : kind)
const nameLink = ({ path, name, process = name }: Contender) => pathLink(path, process || '(no name)')
const modeOf = ({ mode }: Contender) => mode !== undefined && [' ', badge('plain', mode)]

export function locksScreen(): Screen {
  const example = "await lead(zk, '/jobs/import', work)"
  const headings = ['Path', 'Kind', 'Held by', 'Asked for it', 'Waiting']
  const names = ({ rows, total }: Rows<Contender>, shown: number): Content => [
    rows.slice(0, shown).map(each => h('p', {}, nameLink(each), modeOf(each))),
    total > Math.min(shown, rows.length) && soft(`and ${count(total - Math.min(shown, rows.length))} more`),
    total === 0 && NONE,
  ]
  const rowOf = (lock: LockView) => [
    pathLink(lock.path),
    lock.kind === 'Bus service'
      ? h('a', { href: hrefOf('locks', { filter: `${lock.path}/shares` }) }, lock.kind)
      : kindOf(lock),
    names(lock.holders, 10),
    lock.holders.rows[0] && relativeTime(lock.holders.rows[0].since),
    names(lock.waiters, 3),
  ]
  return listScreen('Leaders and locks', 'Filter by path, process or session', {
    locks: list => found(list, card(table('Locks', headings, list.rows.map(rowOf))), 'leaders or locks', example),
  })
}

/** All contenders of one lock, for its znode in the tree. */
export function lockCard(lock: LockView): Content {
  const { path, holders, waiters } = lock
  const rowOf = (position: Content, contender: Contender) => [
    nameLink(contender),
    [position, modeOf(contender)],
    contender.session !== undefined && sessionLink(contender.session),
    relativeTime(contender.since),
  ]
  const rows = [
    ...holders.rows.map(holder => rowOf(badge('good', 'holds'), holder)),
    ...waiters.rows.map((waiter, index) => rowOf(badge('plain', `waits, no. ${index + 1}`), waiter)),
  ]
  const summary = `${count(holders.total)} holding, ${count(waiters.total)} waiting`
  const hidden = holders.total + waiters.total - rows.length
  return card(
    h('div', { class: 'row' }, h('h2', {}, kindOf(lock)), h('span', { class: 'push soft' }, summary)),
    table(`Contenders of ${path}`, ['Process', 'Position', 'Session', 'Asked for it'], rows),
    hidden > 0 && soft(`${count(hidden)} more are not shown.`),
  )
}

export function schedulesScreen(): Screen {
  const example = "await (await Schedule.open(zk, '/schedules/report', '0 2 * * *')).run(job)"
  const headings = ['Schedule', 'When', 'Last run', 'Next run', 'Run by', 'Actions']
  let shown: readonly ScheduleView[] = []
  const screen = listScreen('Schedules', FILTER, {
    schedules(list) {
      shown = list.rows
      return found(list, card(table('Schedules', headings, list.rows.map(scheduleRow))), 'schedules', example)
    },
  })
  onAction(screen.element, { trigger: path => showTriggerDialog(shown.find(row => row.path === path)!) })
  return screen
}

function showTriggerDialog({ path, running, last, requestedAt }: ScheduleView): void {
  const effect = [
    h('p', {}, 'If the job is running, this run follows it. The regular runs go on.'),
    requestedAt !== undefined && h('p', {}, 'A requested run is waiting already. Until it begins, this adds none.'),
  ]
  const change = { name: 'trigger', parameters: { path, after: `${(running ?? last)?.began ?? 0}` } } as const
  showDialog(['Run ', typed(path), ' now?'], effect, {
    verb: 'Run it',
    progress: 'Triggering…',
    change: () => change,
    outcome: () => `A run of ${path} is triggered.`,
    done: () => document.querySelector('h1')?.focus(),
  })
}

function scheduleRow(schedule: ScheduleView): Content[] {
  const { path, cron, timeZone, running, last, next, requestedAt, leader, processes } = schedule
  const state = processes > 0 ? badge('info', 'running') : badge('bad', 'interrupted')
  const others = processes > 1 && soft(`${count(processes - 1)} more can take over`)
  return [
    pathLink(path),
    cron === 'off' ? badge('plain', 'switched off') : [h('p', {}, typed(cron)), soft(h('bdi', {}, timeZone))],
    [running && runOf(running, state), last && runOf(last), !running && !last && 'none yet'],
    [
      requestOf(schedule),
      next !== undefined && [
        h('p', {}, requestedAt !== undefined && 'regular run ', relativeTime(next)),
        soft(time(next)),
      ],
      next === undefined && requestedAt === undefined && NONE,
    ],
    leader === undefined ? badge('bad', 'no process') : [h('p', {}, typed(leader)), others],
    h(
      'div',
      { class: 'actions changes' },
      leader !== undefined && cron !== 'off' && action('Run now', 'trigger', path),
    ),
  ]
}

function requestOf({ requestedAt, running, leader }: ScheduleView): Content {
  if (requestedAt === undefined) return undefined
  const why = leader === undefined ? 'It waits for a process.' : running && 'It waits for the current run.'
  return [h('p', {}, badge('info', 'requested'), ' ', relativeTime(requestedAt)), why && soft(why)]
}

function runOf({ began, tookMs, attempt, by, outcome, error }: RunView, state?: Content): Content {
  const details = [tookMs !== undefined && `took ${duration(tookMs)} `, 'on ', typed(by)]
  return [
    h('p', {}, state ?? badge(outcome === 'done' ? 'good' : 'bad', outcome), ' ', relativeTime(began)),
    soft(details, attempt > 1 && `, attempt ${attempt}`),
    error !== '' && h('p', { class: 'error' }, typed(error)),
  ]
}

export function limitsScreen(): Screen {
  const example = "await new RateLimiter(zk, '/limits/api', { limit: 100, windowMs: 60_000 }).take(user)"
  return listScreen('Rate limits', FILTER, {
    limits: list => [
      found(list, list.rows.map(limitCard), 'rate limits', example),
      soft('A limiter with ', h('code', {}, 'durable: false'), ' counts in memory, and is not listed.'),
    ],
  })
}

function limitCard({ path, limit, windowMs, keys, keysRead, busiest }: LimitView): Content {
  const rows = busiest.map(({ key, path, used }) => [
    pathLink(path, key || '(no key)'),
    meter(used / limit),
    `${count(used)} of ${count(limit)}`,
    used < limit ? `${count(limit - used)} left` : badge('bad', 'at the limit'),
  ])
  const more = h('a', { href: hrefOf('limits', { filter: path }) }, 'Show only this limit')
  return card(
    titleRow(path, `${count(limit)} per ${duration(windowMs)}, ${counted(keys, 'key')}`),
    rows.length === 0
      ? soft('No tokens are in use.')
      : h('div', { class: 'aligned' }, table(`Busiest keys of ${path}`, ['Key', 'Use', '#Taken', '#Free'], rows)),
    keysRead < keys &&
      soft(`The page has read ${count(keysRead)} of the ${count(keys)} keys, so a busier one may be missing. `, more),
  )
}

/** The next cell has the same in words. */
function meter(share: number): Content {
  const attributes = { class: `meter ${share < 1 ? 'info' : 'bad'}`, 'aria-hidden': 'true' }
  return svg('svg', attributes, svg('rect', { width: `${100 * share}%`, height: '100%' }))
}
