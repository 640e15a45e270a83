/**
 * One cycle of each kind of phase: injects a fault, reports when service became possible again, and ends the fault.
 * - With a majority left, the fault lasts until the others serve again, which is measured, and then for a random time.
 * - Without a majority it lasts for a random time only.
 */
import { setTimeout as pause } from 'node:timers/promises'
import { until } from '../../support/until.ts'
import type { Cluster, MemberNumber } from '../crash/cluster.ts'
import type { Mutant } from '../crash/mutants.ts'
import { startMissing } from '../crash/settled.ts'
import type { FaultRandom } from '../fault-random.ts'
import { WAIT_MS } from '../harness/member-process.ts'
import type { Network } from '../harness/network.ts'
import type { ProxyNetwork, Shaping } from './proxy.ts'
import { partition, shapes } from './shapes.ts'

const phaseKinds = ['kill', 'partition', 'link', 'pause'] as const
export type PhaseKind = (typeof phaseKinds)[number]

export interface CycleSetting {
  readonly cluster: Cluster
  readonly network: Network
  readonly random: FaultRandom
  readonly mutant: Mutant | undefined
  /** The number of the cycle, starting at 0. */
  readonly cycle: number
  /** The longest time that a member is suspended. */
  readonly pauseMsMax: number
  /** Resolves when a write at one of these members that began after `since` has been acknowledged. */
  readonly resumed: (since: bigint, at: readonly MemberNumber[]) => Promise<void>
}

export interface Fault {
  readonly kind: string
  readonly what: string
  /** When the ensemble became able to serve again (nanoseconds). */
  readonly since: bigint
  /** The members that must serve from then on. */
  readonly at: readonly MemberNumber[]
}

export function inflict(kind: PhaseKind, setting: CycleSetting): Promise<Fault> {
  return { kill, partition: split, link: disturb, pause: stall }[kind](setting)
}

async function kill({ cluster, random, mutant, cycle }: CycleSetting): Promise<Fault> {
  const leader = cluster.leader!
  const followers = cluster.running.filter(each => each !== leader)
  const kinds = { leader: 4, follower: 3, 'leader and followers': 2, all: 2 }
  const kind = cycle < 4 ? (Object.keys(kinds) as (keyof typeof kinds)[])[cycle]! : random.weighted(kinds)
  const minority = Math.floor((cluster.ids.length - 1) / 2)
  const victims = {
    leader: () => [leader],
    follower: () => [random.pick(followers)],
    // With five members a minority, so that the others go on. With three members, too many to go on.
    'leader and followers': () => [leader, ...followers.slice(0, Math.max(1, minority - 1))],
    all: () => cluster.running,
  }[kind]()
  const before = now()
  await cluster.kill(...victims)
  const left = cluster.ids.length - victims.length
  await pause(random.integer(0, 1000))
  // The mutant, if any, applies at every start.
  startMissing(cluster, mutant)
  const enough = Math.floor(cluster.ids.length / 2) + 1
  const what = victims.join(', ')
  const members = cluster.ids
  if (left >= enough) return { kind, what, since: before, at: members.filter(each => !victims.includes(each)) }
  const open = (): bigint[] =>
    cluster.running.flatMap(each => cluster.openedAt(each) ?? []).sort((a, b) => (a < b ? -1 : 1))
  await until('majority of open peers', () => open().length >= enough, WAIT_MS)
  return { kind, what, since: open()[enough - 1]!, at: members }
}

async function split({ cluster, network, random, cycle, resumed }: CycleSetting): Promise<Fault> {
  const chosen = partition(shapes[cycle % shapes.length]!, cluster.ids, cluster.leader!, random)
  await network.cut(chosen.cut)
  let since = now()
  const { shape: kind, what, serving } = chosen
  if (serving.length > 0) await resumed(since, serving)
  await pause(random.integer(0, serving.length > 0 ? 3000 : 6000))
  if (serving.length > 0) {
    await network.cut([])
    return { kind, what, since, at: serving }
  }
  await network.cut([])
  since = now()
  return { kind, what, since, at: cluster.ids }
}

async function stall({ cluster, random, cycle, pauseMsMax, resumed }: CycleSetting): Promise<Fault> {
  const leader = cluster.leader!
  const followers = cluster.ids.filter(each => each !== leader)
  const kinds = { leader: 6, follower: 2, 'leader and a follower': 2 }
  const kind = cycle === 0 ? 'leader' : random.weighted(kinds)
  const who =
    kind === 'leader' ? [leader] : kind === 'follower' ? [random.pick(followers)] : [leader, random.pick(followers)]
  // Every third pause has the maximum length, the others a random one.
  const ms = cycle % 3 === 0 ? pauseMsMax : random.integer(200, pauseMsMax)
  cluster.signal('SIGSTOP', ...who)
  let since = now()
  const rest = cluster.ids.filter(each => !who.includes(each))
  const majority = rest.length > cluster.ids.length / 2
  const began = performance.now()
  // A short pause may go unnoticed. The old leader then continues.
  const noticed = ms >= pauseMsMax / 2
  const demanded = majority && noticed
  if (demanded) await resumed(since, rest)
  await pause(Math.max(0, ms - (performance.now() - began)))
  cluster.signal('SIGCONT', ...who)
  if (!demanded) since = now()
  const at = demanded ? rest : cluster.ids
  return { kind: `${kind} stands still`, what: `${who.join(', ')} for ${ms} ms`, since, at }
}

async function disturb({ cluster, network, random, cycle }: CycleSetting): Promise<Fault> {
  const proxy = network as ProxyNetwork
  const leader = cluster.leader!
  const shapings: Readonly<Record<string, () => Shaping>> = {
    'late links': () => ({ delayMs: random.integer(20, 200) }),
    'slow links': () => ({ bytesPerSecond: random.integer(20_000, 100_000) }),
    'clogged links': () => ({ clogged: true }),
    'links reset in the middle': () => ({ resetAfterBytes: random.integer(1, 30_000) }),
  }
  const names = Object.keys(shapings)
  const name = names[cycle % names.length]!
  const shaping = shapings[name]!()
  const victim = random.withProbability(0.6) ? leader : random.pick(cluster.ids)
  const everywhere = name !== 'clogged links' && random.withProbability(0.3)
  proxy.shaping((from, to) => (everywhere || from === victim || to === victim ? shaping : undefined))
  await pause(random.integer(1000, 5000))
  const since = now()
  proxy.shaping(() => undefined)
  const what = `${everywhere ? 'all' : `of member ${victim}`}: ${JSON.stringify(shaping)}`
  return { kind: name, what, since, at: cluster.ids }
}

function now(): bigint {
  return process.hrtime.bigint()
}

export function whoServes(cluster: Cluster): MemberNumber[] {
  return cluster.running.filter(each => cluster.status(each)?.serving)
}
