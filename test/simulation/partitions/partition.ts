/** One partial partition that lasts, with default options. All checkers of the core watch it. */
import { protocolOptions } from '../../../lib/core/protocol-options.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { compareZxid } from '../../../lib/model/zxid.ts'
import { isQuorumOf, votersIn } from '../faults/quorum.ts'
import { Script } from '../scripted/script.ts'
import type { Writer } from '../scripted/writer.ts'
import { memberOf } from '../world/member-lists.ts'
import type { WorldOptions } from '../world/world.ts'
import type { Graph } from './graphs.ts'

export const LEADS_WITHIN_MS = 5000
/** Longer than `initLimitTicks`, the longest timeout of a role. */
const LASTS_MS = 22_000

export interface Setting extends Partial<Pick<WorldOptions, 'seed' | 'observers' | 'shares' | 'networkMs'>> {
  /** A cut link stays open and passes nothing, or closes, or passes only one direction. @default 'silent' */
  readonly cut?: 'silent' | 'closed' | 'one-way'
  /**
   * The partition begins while the last voter leads, or in the election after a reset of its links. Or all peers start
   * in it. @default 'running'
   */
  readonly begins?: 'running' | 'electing' | 'restarted'
  /** The followers in the order of their logs, the oldest first. The leader's is the newest. @default all are equal */
  readonly behind?: readonly number[]
  /** These voters start with empty disks. */
  readonly wiped?: readonly number[]
  /** The list is in the log. If `joint`, the leader is replacing voters 1 and 2 by the two observers. */
  readonly list?: 'logged' | 'joint'
  /** @default LEADS_WITHIN_MS */
  readonly withinMs?: number
}

/**
 * L1: if some voter can lead, one does in time, commits a write, and keeps leading. All that reach it serve.
 * @returns the time until it leads, or undefined if no voter can.
 */
export function partition(graph: Graph, setting: Setting = {}): number | undefined {
  const { seed = 1, observers = 0, shares = {}, networkMs = 0.5, withinMs = LEADS_WITHIN_MS } = setting
  const protocol = { ...protocolOptions(), reconfigEnabled: setting.list !== undefined }
  const script = Script.begin(graph.ids.length - observers, { seed, observers, shares, networkMs, protocol })
  const { world } = script
  const demand = (what: string, is: boolean) => script.demand('L1', `${what} in '${graph}'`, is)
  checkGrants(script)
  begin(script, graph, setting)

  const works = () => workingLeader(script, graph) !== undefined
  const msUntilLeader = (): number | undefined => {
    const since = world.now
    const ms = world.run(since + withinMs, works) ? world.now - since : undefined
    // A voter that has promised a later epoch to a failed leader may still cause one election.
    world.run(since + withinMs)
    demand(`a leader within ${withinMs} ms`, works() || !graph.ids.some(id => canLead(script, graph, id)))
    return ms
  }
  // The leader of a joint configuration completes the change. The new voters may then have to elect another one.
  if (setting.list === 'joint') world.run(world.now + withinMs, () => world.lists.possible.length === 1 && works())
  const ms = msUntilLeader()
  if (ms !== undefined && setting.list !== 'joint') demand('the leader stays', works())
  if (works()) {
    const leader = workingLeader(script, graph)!
    const { epoch } = script.status(leader)
    script.run(LASTS_MS)
    demand('the leader stays', workingLeader(script, graph) === leader && script.status(leader).epoch === epoch)
    const serves = (id: number) => script.status(id).serving
    demand('all that reach the leader serve', graph.reachedBy(leader).every(serves))
    script.writes(script.client(leader), 1)
  }
  world.network.heal()
  script.soon('L1', 'all serve after the partition', () => graph.ids.every(id => script.status(id).serving), 30_000)
  return ms
}

/** No voter grants its vote to a candidate with an older log. Discovery would end that leadership. */
function checkGrants(script: Script): void {
  script.world.observe({
    stepped({ id, disk }, input, _now, effects) {
      if (input.kind !== 'message' || input.message.kind !== 'voteRequest') return
      const { epoch, zxid } = input.message
      const isNewer = (disk.epochs.current - epoch || compareZxid(disk.last, zxid)) > 0
      const grants = effects.some(each => each.kind === 'send' && each.message.kind === 'voteGrant')
      script.demand('L1', `${id} grants no vote to an older log`, !(isNewer && grants))
    },
  })
}

function begin(script: Script, graph: Graph, setting: Setting): void {
  const { seed = 1, cut = 'silent', begins = 'running', behind = [], wiped = [], list } = setting
  const { network } = script.world
  const leader = script.leader!
  const others = graph.ids.filter(id => id !== leader)
  const writer = script.client(leader)
  if (list !== undefined) script.answered(writer.call({ kind: 'reconfig', change: {} }))
  script.allHaveAll()
  // The heartbeat is at another point of its interval with each seed.
  script.run(1000 + ((seed * 379) % 1000))
  if (list === 'joint') beginChange(script, writer, others.slice(-2))
  for (const [index, id] of behind.entries()) {
    script.holdLink(leader, id, ['proposal'])
    writer.write()
    const { counter } = script.lastOn(leader)
    const ahead = [leader, ...behind.slice(index + 1)]
    script.until('the others have logged it', () => ahead.every(each => script.lastOn(each).counter > counter))
  }
  if (begins === 'restarted') script.crash(...graph.ids)
  if (begins === 'electing') {
    for (const id of others) script.reset(leader, id)
    script.run((seed * 7) % 25)
  }
  for (const [index, [a, b]] of (graph.cuts as [PeerId, PeerId][]).entries()) {
    const isUpward = ((seed * 0x9e3779b1) >>> (index + 8)) % 2 === 0
    if (cut === 'closed') script.cut(a, b)
    if (cut !== 'one-way' || isUpward) network.block(a, b)
    if (cut !== 'one-way' || !isUpward) network.block(b, a)
  }
  script.releaseAll()
  for (const id of wiped) script.peer(id).wipe()
  if (begins === 'restarted') script.start(...graph.ids)
}

/** All logs have the joint configuration, and it is not committed. */
function beginChange(script: Script, writer: Writer, joining: readonly number[]): void {
  const leader = script.leader!
  for (const id of script.world.peers.keys()) if (id !== leader) script.holdLink(id, leader, ['ack'])
  writer.call({ kind: 'reconfig', change: { leave: [1, 2] as PeerId[], join: joining.map(id => memberOf(id)) } })
  script.until('the change is logged', () => script.world.lists.possible.length > 1)
  script.allHaveAll()
}

function isQuorumFor(script: Script, id: number, ids: readonly number[]): boolean {
  return isQuorumOf(script.world.lists.at(script.lastOn(id)), ids as PeerId[])
}

/** The peer that leads a quorum of its neighbours. A deposed leader may not know that it is. */
function workingLeader(script: Script, graph: Graph): number | undefined {
  return graph.ids.find(id => {
    const { role, serving, epoch } = script.status(id)
    const follows = (other: number) => script.status(other).serving && script.status(other).epoch === epoch
    return role === 'leading' && serving && isQuorumFor(script, id, graph.reachedBy(id).filter(follows))
  })
}

/** It reaches a quorum of voters that have been synchronised once, and none of them has a newer log. */
function canLead(script: Script, graph: Graph, id: number): boolean {
  const epochOf = (each: number) => script.peer(each).disk.epochs.current
  const isNewer = (other: number) =>
    (epochOf(other) - epochOf(id) || compareZxid(script.lastOn(other), script.lastOn(id))) > 0
  const backers = graph.reachedBy(id).filter(other => epochOf(other) > 0 && !isNewer(other))
  const isVoter = votersIn(script.world.lists.at(script.lastOn(id))).includes(id as PeerId)
  return isVoter && backers.includes(id) && isQuorumFor(script, id, backers)
}
