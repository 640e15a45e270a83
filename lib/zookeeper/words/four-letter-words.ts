/**
 * Four-letter words: four bytes at the start of a connection, answered by text.
 *
 * - Only words on the allow-list are executed. Other known words are refused. Any other bytes start a frame.
 * - A word changes only statistics and the trace mask, and never reveals znode data.
 * - The answers of dump, cons, stat, wchs, wchc and wchp cost more with more sessions or watches. They are answered
 *   only if the operator allows them (CVE-2017-5637).
 */

import type { ServerFacts, ServerLists } from '../../host/status/server-facts.ts'
import { formatZxid, type Zxid } from '../../model/zxid.ts'
import { NO_ZXID } from '../jute/op-codes.ts'
import type { ClientConnection } from '../server/client-connection.ts'
import { monitored } from './mntr.ts'
import {
  isTooLong,
  NOT_SERVING,
  proposalSizes,
  resetConnectionStats,
  resetServerStats,
  type ServerView,
  sessionFacts,
  TOO_LONG,
  watchCounts,
  watchersByPath,
} from './server-view.ts'
import { dated, Fraction, hexOf, indented, lines, longOfDigest } from './word-text.ts'

const WORD_BYTES = 4
/** Length of the argument of `stmk`. */
const MASK_BYTES = 8

/** Answered even while the peer serves no clients. */
const always: ReadonlySet<string> = new Set(['ruok', 'envi', 'isro', 'gtmk', 'stmk'])

/**
 * @param bytes the first bytes of a connection. The result is undefined if they are not a known word.
 * @param allowed the words that are executed, or '*' for all
 * @param server its `view` is read only for a known word, since that takes system calls
 */
export function answerWord(
  bytes: Buffer,
  allowed: readonly string[],
  server: { readonly view: ServerView },
): Promise<string> | 'unfinished' | undefined {
  if (bytes.length < WORD_BYTES) return 'unfinished'
  const word = bytes.toString('latin1', 0, WORD_BYTES)
  const answer = words.get(word)
  if (answer === undefined) return undefined
  const isAllowed = allowed.includes('*') || allowed.includes(word)
  if (isAllowed && word === 'stmk' && bytes.length < WORD_BYTES + MASK_BYTES) return 'unfinished'
  const { view } = server
  // Counted first, because the answer may contain this count.
  view.traffic.received += 1
  if (!isAllowed) return Promise.resolve(`${word} is not executed because it is not in the whitelist.\n`)
  const report = view.report()
  if (report.mode === undefined && !always.has(word)) {
    const code = word === 'srvr' ? view.lists.missingLease() : undefined
    return Promise.resolve(lines([NOT_SERVING, ...(code ? [`Store problem: ${code}`] : [])]))
  }
  if (isTooLong(word, view.lists)) return Promise.resolve(`${TOO_LONG}\n`)
  return new Promise(resolve => resolve(answer(view, report, bytes.subarray(WORD_BYTES))))
}

export function isWord(text: string): boolean {
  return words.has(text)
}

type Answer = (view: ServerView, report: ServerFacts, argument: Buffer) => string | Promise<string>

const words: ReadonlyMap<string, Answer> = new Map<string, Answer>([
  ['ruok', () => 'imok'],
  ['srvr', (view, report, argument) => version(report) + statistics(view, report) + stopLines(view, argument)],
  ['stat', (view, report) => `${version(report)}Clients:\n${clients(view)}\n${statistics(view, report)}`],
  ['cons', view => `${clients(view, each => sessionFields(each, view))}\n`],
  ['conf', configured],
  ['mntr', async (view, report) => lines(Object.entries(await monitored(view, report)).map(tabbed))],
  ['dump', view => lines(dumped(view))],
  ['dirs', directories],
  [
    'hash',
    ({ lists }) => lines([...lists.digests()].map(({ zxid, digest }) => `${hexOfZxid(zxid)}: ${longOfDigest(digest)}`)),
  ],
  ['wchs', watchSummary],
  ['wchc', ({ lists }) => listed([...lists.watched()].map(([session, paths]) => [hexOf(session), [...paths]]))],
  ['wchp', ({ lists }) => listed([...watchersByPath(lists)].map(([path, sessions]) => [path, sessions.map(hexOf)]))],
  [
    'crst',
    view => {
      resetConnectionStats(view)
      return 'Connection stats reset.\n'
    },
  ],
  [
    'srst',
    view => {
      resetServerStats(view)
      return 'Server stats reset.\n'
    },
  ],
  ['envi', ({ lists }) => lines(['Environment:', ...[...lists.environment()].map(assigned)])],
  ['isro', (_, { mode }) => (mode === undefined ? 'null' : mode === 'read-only' ? 'ro' : 'rw')],
  ['gtmk', ({ trace }) => String(trace.mask)],
  [
    'stmk',
    ({ trace }, _, argument) => {
      trace.mask = argument.readBigInt64BE()
      return String(trace.mask)
    },
  ],
])

function version({ version, mode }: ServerFacts): string {
  return `Zookeeper version: ${version}\n${mode === 'read-only' ? 'READ-ONLY mode; serving only read-only clients\n' : ''}`
}

/** Only `srvr stop` has these lines, so that `srvr` has the same lines as in ZooKeeper. */
function stopLines({ lists }: ServerView, argument: Buffer): string {
  if (argument.toString('latin1').trim() !== 'stop') return ''
  const [why, stay, service] = [lists.whyNotSafeToStop(), lists.stay(), lists.service()]
  return lines([
    `Safe to stop: ${why === undefined ? 'yes' : `no, ${why}`}`,
    ...(stay ? [`Stay: ${stay}`] : []),
    ...(service ? [`Service: ${service}`] : []),
    ...lists.storeProblems().map(code => `Store problem: ${code}`),
    ...lists
      .crashes()
      .map(
        ({ id, at, address, service }) => `Crashed: ${id} ${Math.round(at)} ${address}${service ? ` ${service}` : ''}`,
      ),
  ])
}

function statistics(view: ServerView, { mode, zxid, gauges, leadership, autopilot }: ServerFacts): string {
  const { min, average, max } = view.traffic.latency
  return lines([
    `Latency min/avg/max: ${min}/${new Fraction(average)}/${max}`,
    `Received: ${view.traffic.received}`,
    `Sent: ${view.traffic.sent}`,
    `Connections: ${[...view.connections()].length}`,
    `Outstanding: ${view.outstanding}`,
    `Zxid: ${formatZxid(zxid)}`,
    `Mode: ${mode}`,
    `Node count: ${gauges.znode_count}`,
    ...(leadership === undefined ? [] : [`Proposal sizes last/min/max: ${proposalSizes(leadership).join('/')}`]),
    ...autopilot.map(line => `Autopilot: ${line}`),
  ])
}

function tabbed([name, value]: readonly [string, unknown]): string {
  return `zk_${name}\t${value}`
}

function clients(view: ServerView, moreFields?: (connection: ClientConnection) => string[]): string {
  const line = (connection: ClientConnection): string => {
    const { origin, interest, outstanding, traffic } = connection
    const counts = [`queued=${outstanding}`, `recved=${traffic.received}`, `sent=${traffic.sent}`]
    return ` /${origin.remote}[${interest}](${[...counts, ...(moreFields?.(connection) ?? [])].join(',')})`
  }
  return lines([...view.connections()].map(line))
}

function sessionFields(connection: ClientConnection, { wallOf }: ServerView): string[] {
  const facts = sessionFacts(connection, wallOf)
  if (facts.session === undefined) return []
  return [
    `sid=${hexOf(facts.session)}`,
    `lop=${facts.lastOperation ?? 'NA'}`,
    `est=${facts.establishedAt}`,
    `to=${facts.timeoutMs}`,
    ...(facts.lastXid === undefined ? [] : [`lcxid=0x${facts.lastXid.toString(16)}`]),
    `lzxid=${formatZxid(facts.lastZxid ?? NO_ZXID)}`,
    `lresp=${facts.lastAnswerAt}`,
    `llat=${facts.lastLatencyMs}`,
    `minlat=${facts.minLatencyMs}`,
    `avglat=${facts.averageLatencyMs}`,
    `maxlat=${facts.maxLatencyMs}`,
  ]
}

async function directories({ lists }: ServerView): Promise<string> {
  const { tree, log } = await lists.sizes()
  return lines([`datadir_size: ${tree}`, `logdir_size: ${log}`])
}

async function configured({ lists, address, secureAddress }: ServerView): Promise<string> {
  const membership = lists.membership()
  const pairs = [...lists.configuration({ address, secureAddress }, await lists.sizes())]
  return lines([...pairs.map(assigned), ...(membership === undefined ? [] : ['membership: ', membership])])
}

function assigned([name, value]: readonly [string, string | number]): string {
  return `${name}=${value}`
}

function watchSummary({ lists }: ServerView): string {
  const { connections, paths, watches } = watchCounts(lists)
  return `${connections} connections watching ${paths} paths\nTotal watches:${watches}\n`
}

function listed(groups: readonly (readonly [string, readonly string[]])[]): string {
  return `${lines(groups.flatMap(([head, items]) => [head, ...items.map(indented)]))}\n`
}

function hexOfZxid(zxid: Zxid): string {
  return formatZxid(zxid).replace(/^0x/, '')
}

/**
 * The leader lists when each session expires. Other peers know only the timeouts.
 * ZooKeeper: SessionTrackerImpl and LearnerSessionTracker, ExpiryQueue.
 */
function dumped({ lists, connections, wallOf }: ServerView): string[] {
  const owners = [...lists.ephemerals()]
  const deadlines = lists.deadlines()
  return [
    'SessionTracker dump:',
    ...(deadlines === undefined
      ? timeouts(lists)
      : sets(
          'Session',
          [...deadlines].map(([at, sessions]) => [wallOf(at), [...sessions].map(hexOf)]),
        )),
    'ephemeral nodes dump:',
    `Sessions with Ephemerals (${owners.length}):`,
    ...owners.flatMap(([session, paths]) => [`${hexOf(session)}:`, ...[...paths].sort().map(indented)]),
    'Connections dump:',
    ...sets('Connections', [...bySecond(connections(), wallOf)]),
  ]
}

function timeouts(lists: ServerLists): string[] {
  const sessions = [...lists.sessions()].map(({ session, timeoutMs }) => `${hexOf(session)}\t${timeoutMs}ms`)
  return [`Global Sessions(${sessions.length}):`, ...sessions.sort()]
}

function sets(of: string, all: readonly (readonly [wallMs: number, members: readonly string[]])[]): string[] {
  const count = all.reduce((sum, [, members]) => sum + members.length, 0)
  return [
    `${of} Sets (${all.length})/(${count}):`,
    ...[...all]
      .sort(([a], [b]) => a - b)
      .flatMap(([at, members]) => [`${members.length} expire at ${dated(at)}:`, ...members.map(indented)]),
  ]
}

function bySecond(connections: Iterable<ClientConnection>, wallOf: ServerView['wallOf']): Map<number, string[]> {
  const seconds = new Map<number, string[]>()
  for (const { origin, session, endsAt } of connections) {
    const second = Math.ceil(wallOf(endsAt) / 1000) * 1000
    const ending = seconds.getOrInsert(second, [])
    ending.push(`ip: /${origin.remote} sessionId: ${session === undefined ? '0x0' : hexOf(session)}`)
  }
  return seconds
}
