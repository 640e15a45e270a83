/**
 * The lists of model/messages/inspection.ts, for a caller that has every permission on the root.
 *
 * - A path is shown only to a caller that may list its parent (CVE-2024-23944).
 * - A list has at most ROWS_MAX rows. The search is bounded, since it blocks all clients (CVE-2017-5637).
 */
import { authorOf } from '../../core/session/session-password.ts'
import type { Access } from '../../core/tree/access.ts'
import type { SessionId } from '../../model/ids.ts'
import {
  bySessionWeight,
  type InspectedClient,
  type InspectedService,
  type InspectedSession,
  type InspectionKind,
  type Inspections,
  type OwnedPath,
  type PathRows,
  ROWS_MAX,
  type Rows,
} from '../../model/messages/inspection.ts'
import { type Acl, type Identities, type Identity, Permission } from '../../model/tree/acl.ts'
import { summarizeWork } from '../../model/tree/background-work.ts'
import { joinPath, parentOf } from '../../model/tree/path.ts'
import {
  BUS_CHILDREN,
  busPartOf,
  type ChildMark,
  childMarks,
  contenderOf,
  headOf,
  isGroupMember,
  type RecipeKind,
} from '../../model/tree/recipe-marks.ts'
import type { Inspected } from '../status/peer-inspection.ts'
import type { StatusSource } from '../status/status-report.ts'
import { type Indexed, isReadable, readWork } from './work-index.ts'

/** One search reads at most this many entries, and this many characters of their paths. */
const ENTRIES_MAX = 100_000
const CHARACTERS_MAX = 8 * 1024 * 1024
/** Unpacking a znode is costly, so a search for recipes stops after the data of this many. */
const DATA_READS_MAX = 10_000
/** A parent is no group or wait queue if this many of its ephemeral children are no members of one. */
const TRIES_MAX = 8
const HOSTS_MAX = 5
/** The total length of the paths in one answer. */
const ANSWER_CHARACTERS_MAX = 256 * 1024

export interface ListDependencies {
  readonly core: Pick<StatusSource['core'], 'replica' | 'attached'>
  readonly member: number
  readonly nameOf: (identity: Identity) => string
  /** Whether the caller may see this path. */
  readonly shows: (path: string) => boolean
}

const lists = { sessions: listSessions, serviceNames: listServices, ephemerals: listEphemerals, watches: listWatches }

export async function answerList(
  peer: StatusSource,
  access: Access,
  topic: Exclude<InspectionKind, 'member' | 'others'>,
  filter: string,
  identities: Identities,
): Promise<Inspected> {
  const { tree } = peer.core.replica
  const mayRead = (acl: Acl): boolean => access.permits(acl, identities, Permission.READ)
  if (topic === 'work') {
    const { queues, schedules, now } = await readWork(tree, peer.options.clock)
    const shown = <Figures extends { path: string }>(all: readonly Indexed<Figures>[]): Figures[] =>
      all.filter(recipe => isReadable(tree, recipe, mayRead)).map(({ figures }) => figures)
    return summarizeWork(shown(queues), shown(schedules), now)
  }
  const dependencies: ListDependencies = {
    core: peer.core,
    member: peer.options.id,
    nameOf: identity => `${identity.scheme}:${access.userName(identity)}`,
    shows(path) {
      // A watch can be set on a path whose parents do not exist.
      let above = parentOf(path)
      while (!tree.has(above)) above = parentOf(above)
      return mayRead(tree.get(above)!.acl)
    },
  }
  if (topic === 'sessions' || topic === 'serviceNames' || topic === 'ephemerals' || topic === 'watches')
    return lists[topic](dependencies, filter)
  return listRecipes(dependencies, topic, filter, mayRead)
}

function listSessions({ core, member, nameOf }: ListDependencies, filter: string): Inspections['sessions'] {
  const { sessions, tree } = core.replica
  const clients = new Map<SessionId, InspectedClient>()
  for (const { session, embedded, identities, watchCount } of core.attached?.() ?? []) {
    const names = identities.filter(({ scheme }) => scheme !== 'super').map(nameOf)
    clients.set(session, { member, embedded, identities: names, watches: watchCount })
  }
  const ids = new Set(clients.keys())
  for (const { session } of sessions.all()) if (ids.add(session).size > ENTRIES_MAX) break
  const wanted = filter.replace(/^0x/, '')
  const rows: InspectedSession[] = []
  for (const session of ids) {
    const client = clients.get(session)
    const record = sessions.get(session)
    const author = record && authorOf(record.password)
    const isNamed = author?.includes(filter) || client?.identities.some(name => name.includes(filter))
    if (!session.includes(wanted) && !isNamed) continue
    const ephemerals = tree.ephemerals.of(session).size
    rows.push({ session, author, timeoutMs: record?.timeoutMs, ephemerals, client })
  }
  return { rows: rows.sort(bySessionWeight).slice(0, ROWS_MAX), total: rows.length, partial: ids.size > ENTRIES_MAX }
}

/** Every member knows the authors of all sessions, so the list has the clients of other members too. */
function listServices({ core }: ListDependencies, filter: string): Inspections['serviceNames'] {
  const services = new Map<string, Set<string>>()
  let entries = 0
  for (const { password } of core.replica.sessions.all()) {
    if (++entries > ENTRIES_MAX) break
    const author = authorOf(password) ?? ''
    // The name of a service may have a slash, and that of a host has none.
    const slash = author.lastIndexOf('/')
    if (slash < 1 || !author.includes(filter)) continue
    const service = author.slice(0, slash)
    services.getOrInsertComputed(service, () => new Set()).add(author.slice(slash + 1))
  }
  const rowOf = (service: string): InspectedService => {
    const hosts = [...services.get(service)!].sort()
    return { service, hosts: { rows: hosts.slice(0, HOSTS_MAX), total: hosts.length, partial: false } }
  }
  return {
    rows: [...services.keys()].sort().slice(0, ROWS_MAX).map(rowOf),
    total: services.size,
    partial: entries > ENTRIES_MAX,
  }
}

function listEphemerals(dependencies: ListDependencies, filter: string): Inspections['ephemerals'] {
  const { session, part } = readFilter(filter)
  const matches = ({ path }: OwnedPath): boolean => path.includes(part) && dependencies.shows(path)
  return busesLast(dependencies, ephemeralsOf(dependencies, session), matches)
}

export function listWatches({ core, member, shows }: ListDependencies, filter: string): Inspections['watches'] {
  const { session: only, part } = readFilter(filter)
  function* all() {
    for (const { session, watches } of core.attached?.() ?? [])
      if (only === undefined || session === only)
        for (const [kind, path] of watches) yield { path, session, kind, member }
  }
  return busesLast({ core }, all(), ({ path }) => path.includes(part) && shows(path))
}

/** Like `search`. A bus has many znodes, so they get only the rows that are left. */
function busesLast<Row extends OwnedPath>(
  dependencies: Pick<ListDependencies, 'core'>,
  all: Iterable<Row>,
  matches: (row: Row) => boolean,
): PathRows<Row> {
  const ofBuses: Row[] = []
  const counts = new Map<string, number>()
  const own = search(all, row => {
    if (!matches(row)) return false
    const { bus } = partOfBus(dependencies, row.path) ?? {}
    if (bus === undefined) return true
    counts.set(bus, (counts.get(bus) ?? 0) + 1)
    ofBuses.push({ ...row, bus })
    return false
  })
  if (counts.size === 0) return own
  const { rows } = search([...own.rows, ...ofBuses], () => true)
  const buses = search(
    Array.from(counts, ([path, count]) => ({ path, count })),
    () => true,
  ).rows
  return { rows, total: own.total + ofBuses.length, partial: own.partial, buses }
}

function partOfBus({ core }: Pick<ListDependencies, 'core'>, path: string): ReturnType<typeof busPartOf> {
  const part = busPartOf(path)
  return part && BUS_CHILDREN.every(name => core.replica.tree.has(joinPath(part.bus, name))) ? part : undefined
}

/** The wait queues outside buses, and then the folder `shares` of each service of a bus. */
function listLocks(dependencies: ListDependencies, filter: string): Rows<string> {
  const services = new Set<string>()
  const own = listParents(dependencies, filter, path => {
    if (contenderOf(path) === undefined) return false
    const { shares } = partOfBus(dependencies, path) ?? {}
    if (shares !== undefined) services.add(shares)
    return shares === undefined
  })
  const shown = [...services].filter(dependencies.shows)
  const { rows } = search(
    [...own.rows, ...shown].map(path => ({ path })),
    () => true,
  )
  return { rows: rows.map(({ path }) => path), total: own.total + shown.length, partial: own.partial }
}

function listRecipes(
  dependencies: ListDependencies,
  kind: RecipeKind,
  filter: string,
  mayRead: (acl: Acl) => boolean,
): Rows<string> {
  if (kind === 'locks') return listLocks(dependencies, filter)
  if (kind === 'lines') return listParents(dependencies, filter, path => contenderOf(path) !== undefined)
  const { tree } = dependencies.core.replica
  let dataReads = 0
  const isSpent = () => dataReads >= DATA_READS_MAX
  const dataAt = (path: string): string => {
    dataReads++
    const { acl, data } = tree.get(path)!
    return mayRead(acl) ? headOf(data) : ''
  }
  const hasMark = (path: string, { children, data }: ChildMark): boolean =>
    children.every(name => tree.has(joinPath(path, name))) &&
    (data === undefined || dataAt(joinPath(path, children[0]!)).includes(data))
  const found =
    kind === 'groups'
      ? listParents(dependencies, filter, path => !isSpent() && isGroupMember(path, dataAt(path)))
      : listMarked(dependencies, filter, childMarks[kind], path => !isSpent() && hasMark(path, childMarks[kind]))
  return { ...found, partial: found.partial || isSpent() }
}

/** The parents of the ephemeral znodes that `isMember` accepts. */
function listParents(dependencies: ListDependencies, filter: string, isMember: (path: string) => boolean) {
  const { session, part } = readFilter(filter)
  const tries = new Map<string, number>()
  const found = search(ephemeralsOf(dependencies, session), ({ path }) => {
    const parent = parentOf(path)
    const tried = tries.get(parent) ?? 0
    if (tried >= TRIES_MAX || !parent.includes(part)) return false
    const isFound = isMember(path)
    tries.set(parent, isFound ? TRIES_MAX : tried + 1)
    return isFound && dependencies.shows(path) && dependencies.shows(parent)
  })
  return { ...found, rows: found.rows.map(({ path }) => parentOf(path)) }
}

/** Looks only at znodes that have children, and never lists those. So leaves cost nothing, however many there are. */
function listMarked(
  { core, shows }: ListDependencies,
  filter: string,
  { children }: ChildMark,
  hasMark: (path: string) => boolean,
): Rows<string> {
  function* parents() {
    for (const [path, childCount] of core.replica.tree.parents()) yield { path, childCount }
  }
  const found = search(parents(), ({ path, childCount }) => {
    const isCandidate = childCount >= children.length && path.includes(filter)
    return isCandidate && hasMark(path) && shows(joinPath(path, children[0]!)) && shows(path)
  })
  return { ...found, rows: found.rows.map(({ path }) => path) }
}

function readFilter(filter: string): { readonly session: SessionId | undefined; readonly part: string } {
  const digits = /^0x([0-9a-f]{15,16})$/.exec(filter)?.[1]
  return { session: digits?.padStart(16, '0') as SessionId | undefined, part: digits === undefined ? filter : '' }
}

function* ephemeralsOf({ core }: ListDependencies, only: SessionId | undefined): Iterable<OwnedPath> {
  const { ephemerals } = core.replica.tree
  for (const session of only === undefined ? ephemerals.owners() : [only])
    for (const path of ephemerals.of(session)) yield { path, session }
}

function search<Row extends { readonly path: string }>(all: Iterable<Row>, matches: (row: Row) => boolean): Rows<Row> {
  const rows: Row[] = []
  let [total, entries, characters, answered] = [0, 0, 0, 0]
  for (const row of all) {
    characters += row.path.length
    if (++entries > ENTRIES_MAX || characters > CHARACTERS_MAX) return { rows, total, partial: true }
    if (!matches(row)) continue
    answered += row.path.length
    if (++total <= ROWS_MAX && answered <= ANSWER_CHARACTERS_MAX) rows.push(row)
  }
  return { rows, total, partial: false }
}
