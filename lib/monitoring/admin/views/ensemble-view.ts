/**
 * The members as the admin page shows them, out of what some of them have answered.
 * What a member says of itself wins. The others add its links, its lag if they lead, and why they miss it.
 */
import type { InspectedMember } from '../../../model/messages/inspection.js'
import type { EnsembleView, MemberView, Problem } from '../page/answers.js'
import type { Sighting } from '../source.js'

const roleNames = new Map([
  ['leading', 'leader'],
  ['standalone', 'leader'],
  ['following', 'follower'],
  ['observing', 'observer'],
])
const SERVING = ['leader', 'follower', 'observer']

export function nameOf({ id, status }: Pick<Sighting, 'id' | 'status'>): string {
  return id === undefined ? (status?.server ?? '') : `Member ${id}`
}

export function ensembleView(answered: readonly Sighting[], readOnly: boolean): EnsembleView {
  const sightings = identified(answered)
  const reports = sightings.flatMap(({ report }) => report ?? []).sort((a, b) => b.epoch - a.epoch)
  const witness = reports.find(({ serving }) => serving)
  const ids = new Set([...sightings, ...reports.flatMap(({ links }) => links)].flatMap(({ id }) => id ?? []))
  const seen = [
    ...[...ids].sort((a, b) => a - b).map(id => memberView(id, bestOf(sightings, id), reports)),
    ...sightings.filter(({ id }) => id === undefined).map(sighting => memberView(undefined, sighting, reports)),
  ]
  // A leader that is cut off may not know yet that there is a newer one.
  const [leader] = seen.filter(({ role }) => role === 'leader').sort((a, b) => Number(zxidOf(b) - zxidOf(a)))
  const members = seen.map(member => ({ ...member, lag: lagOf(member, leader) }))
  const status = sightings.find(({ status }) => status?.server === leader?.server)?.status
  const serves = members.some(({ role, asked }) => asked && SERVING.includes(role))
  return {
    name: reports[0]?.ensemble,
    readOnly,
    verdict: !serves ? 'down' : members.some(({ problems }) => problems.length > 0) ? 'degraded' : 'healthy',
    leader: leader?.name,
    epoch: witness?.epoch ?? status?.epoch,
    znodes: witness?.znodes ?? status?.znodes,
    sessions: witness?.sessions,
    members,
  }
}

/** A server that has never told its id is the one member that is missing, if the others miss that member too. */
export function identified(sightings: readonly Sighting[]): readonly Sighting[] {
  const links = sightings.flatMap(({ report }) => report?.links ?? [])
  const missing = new Set(links.map(({ id }) => id).filter(id => !sightings.some(sighting => sighting.id === id)))
  const nameless = sightings.filter(({ id }) => id === undefined)
  const [id] = missing
  if (missing.size !== 1 || nameless.length !== 1 || links.some(link => link.id === id && link.connected))
    return sightings
  return sightings.map(sighting => (sighting === nameless[0] ? { ...sighting, id } : sighting))
}

function bestOf(sightings: readonly Sighting[], wanted: number): Sighting | undefined {
  const own = sightings.filter(({ id }) => id === wanted)
  return own.find(({ report }) => report !== undefined) ?? own[0]
}

function memberView(id: number | undefined, own: Sighting | undefined, all: readonly InspectedMember[]): MemberView {
  const { report, status, problem } = own ?? {}
  const others = all.filter(other => other.id !== id)
  const toIt = others.flatMap(other => other.links.filter(link => link.id === id).map(link => ({ other, link })))
  const told = status?.zxid === undefined ? undefined : `0x${status.zxid.toString(16)}`
  const links =
    report?.links.filter(link => link.id !== id) ?? toIt.map(({ other, link }) => ({ ...link, id: other.id }))
  const problems: Problem[] = [
    ...(problem === undefined ? [] : [problem]),
    ...(report?.causes.filter(({ member }) => member === undefined || !isListed(member, report)) ?? []),
    ...others.flatMap(({ id: seenBy, causes }) =>
      causes.filter(({ member }) => id !== undefined && member === id).map(cause => ({ ...cause, seenBy })),
    ),
  ]
  return {
    name: nameOf({ id, status }),
    id,
    address: (report?.links.find(link => link.id === id) ?? toIt[0]?.link)?.address,
    server: status?.server,
    // A client port may be out of reach while its member works.
    role: (status?.role === 'unreachable' && report === undefined ? undefined : ownRole(own)) ?? roleSeenBy(toIt),
    zxid: report?.applied ?? told ?? toIt.find(({ link }) => link.acked !== undefined)?.link.acked,
    lag: undefined,
    clients: report?.clients ?? status?.connections,
    watches: report?.watches,
    links: links.map(({ id, connected }) => ({ id, connected })),
    asked: own !== undefined,
    problems,
  }
}

function isListed(member: number, { id, links }: InspectedMember): boolean {
  return member !== id && links.some(link => link.id === member)
}

function ownRole(sighting: Sighting | undefined): string | undefined {
  const { report, status } = sighting ?? {}
  if (report === undefined) return status && (roleNames.get(status.role) ?? status.role)
  if (report.state !== 'running') return report.state
  return report.causes.some(({ blocking }) => blocking) ? 'looking' : (roleNames.get(report.role) ?? report.role)
}

/** Only the leader knows who follows it. A follower with a link to another member assumes that it does. */
function roleSeenBy(toIt: readonly { other: InspectedMember; link: InspectedMember['links'][number] }[]): string {
  const linked = toIt.filter(({ link }) => link.connected)
  if (linked.length === 0) return 'unreachable'
  const { other, link } = linked.find(({ other }) => other.serving) ?? {}
  if (other === undefined || link === undefined) return 'unknown'
  if (other.leader === link.id) return 'leader'
  if (other.role === 'leading' && link.acked === undefined) return 'looking'
  return link.votes ? 'follower' : 'observer'
}

function zxidOf({ zxid }: MemberView): bigint {
  return BigInt(zxid ?? 0)
}

/** A member that serves has all transactions of earlier epochs. */
function lagOf(member: MemberView, leader: MemberView | undefined): number | undefined {
  if (member === leader) return 0
  if (member.zxid === undefined || leader?.zxid === undefined || !SERVING.includes(member.role)) return undefined
  const [own, newest] = [zxidOf(member), zxidOf(leader)]
  return own >> 32n >= newest >> 32n ? Math.max(0, Number(newest - own)) : Number(BigInt.asUintN(32, newest))
}
