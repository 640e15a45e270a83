/**
 * Records the messages between the peers and clients of a simulated world, and the writes to their disks.
 *
 * Always holds: no line has a time, a session or a number of an operation. What several peers do at one moment is one
 * line. So the text changes with the protocol, and with nothing else.
 */
import type { Effect } from '../../../lib/core/effect.ts'
import type { Input } from '../../../lib/core/input.ts'
import type { LinkId } from '../../../lib/model/ids.ts'
import type { PeerMessage } from '../../../lib/model/messages/messages.ts'
import type { Request } from '../../../lib/model/messages/request.ts'
import type { Proposal, Txn } from '../../../lib/model/messages/txn.ts'
import { formatZxid, type Zxid } from '../../../lib/model/zxid.ts'
import { describeList } from '../world/member-lists.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { World, WorldObserver } from '../world/world.ts'

interface Line {
  readonly from: Set<string>
  /** Empty for what a peer does by itself. */
  readonly to: Set<string>
  readonly text: string
}

export class Recorder implements WorldObserver {
  readonly #world: World
  readonly #remote = new Map<LinkId, number>()
  /** The outstanding writes of each peer, by the number of the operation. */
  readonly #writing = new Map<string, string>()
  readonly #serving = new Set<number>()
  #lines: Line[] = []
  #omitted: readonly PeerMessage['kind'][] = []
  /** Where the lines of this moment begin. */
  #moment = { at: -1, line: 0 }

  /** Before any peer has a link. */
  constructor(world: World) {
    this.#world = world
    world.observe(this)
  }

  /** What happens while `play` runs, without messages of these kinds. */
  linesOf(play: () => void, omitted: readonly PeerMessage['kind'][] = []): readonly string[] {
    this.#lines = []
    this.#omitted = omitted
    this.#moment = { at: -1, line: 0 }
    play()
    const heads = this.#lines.map(({ from, to }) => (to.size === 0 ? names(from) : `${names(from)} → ${names(to)}`))
    const width = Math.max(...heads.map(head => head.length)) + 3
    return this.#lines.map(({ text }, at) => heads[at]!.padEnd(width) + text)
  }

  stepped(peer: SimulatedPeer, input: Input): void {
    const id = String(peer.id)
    if (input.kind === 'linked') this.#remote.set(input.link, input.peer)
    else if (input.kind === 'request' && input.request.kind !== 'ping')
      this.#add('client', id, describeRequest(input.request))
    else if (input.kind === 'logged') this.#add(id, undefined, `on disk: ${formatZxid(input.zxid)}`)
    else if (input.kind === 'epochsSaved' || input.kind === 'truncated')
      this.#add(id, undefined, `on disk: ${this.#writing.get(`${id} ${input.op}`)}`)
  }

  performed({ id }: SimulatedPeer, effect: Effect): void {
    const from = String(id)
    if (effect.kind === 'send') this.#say(id, effect.link, effect.message)
    else if (effect.kind === 'saveEpochs') {
      const { accepted, current } = effect.epochs
      this.#writing.set(`${id} ${effect.op}`, `accepted epoch ${accepted}, current epoch ${current}`)
    } else if (effect.kind === 'truncate')
      this.#writing.set(`${id} ${effect.op}`, `nothing after ${formatZxid(effect.after)}`)
    else if (effect.kind === 'reply' && effect.response.kind === 'created')
      this.#add(from, 'client', `created ${effect.response.path} at ${formatZxid(effect.zxid)}`)
    else if (effect.kind === 'statusChanged') {
      const { serving, role } = effect.status
      if (serving && !this.#serving.has(id)) this.#add(from, undefined, `serves, ${role}`)
      if (serving) this.#serving.add(id)
      else this.#serving.delete(id)
    }
  }

  streamed({ id }: SimulatedPeer, link: LinkId, proposal: Proposal): void {
    this.#say(id, link, { kind: 'proposal', proposal })
  }

  #say(from: number, link: LinkId, message: PeerMessage): void {
    if (!this.#omitted.includes(message.kind))
      this.#add(String(from), String(this.#remote.get(link)), describeMessage(message))
  }

  #add(from: string, to: string | undefined, text: string): void {
    const at = Math.round(this.#world.now * 1000)
    if (at !== this.#moment.at) this.#moment = { at, line: this.#lines.length }
    const same = this.#lines.slice(this.#moment.line).filter(line => line.text === text)
    const others = same.find(line => line.from.has(from) && to !== undefined) ?? same.find(line => isTo(line, to))
    if (others === undefined)
      this.#lines.push({ from: new Set([from]), to: new Set(to === undefined ? [] : [to]), text })
    else {
      others.from.add(from)
      if (to !== undefined) others.to.add(to)
    }
  }
}

function isTo({ to }: Line, one: string | undefined): boolean {
  return one === undefined ? to.size === 0 : to.size === 1 && to.has(one)
}

function names(peers: ReadonlySet<string>): string {
  return [...peers].sort().join(', ')
}

function describeMessage(message: PeerMessage): string {
  if (message.kind === 'request') return `request ${describeRequest(message.request)}`
  if (message.kind !== 'proposal' && message.kind !== 'inform') return `${message.kind} ${fieldsOf(message)}`.trimEnd()
  const { zxid, txn } = message.proposal
  return `${message.kind} ${formatZxid(zxid)} ${describeTxn(txn)}`
}

function describeRequest(request: Request): string {
  return 'path' in request ? `${request.kind} ${request.path}` : request.kind
}

function describeTxn(txn: Txn): string {
  if (txn.kind === 'reconfig') return `reconfig ${describeList(txn.list)}`
  return 'path' in txn ? `${txn.kind} ${txn.path}` : txn.kind
}

/** Numbers, words and zxids, by their names. */
function fieldsOf(message: PeerMessage): string {
  const fields = Object.entries(message).flatMap(([name, value]) => {
    if (name === 'kind') return []
    if (typeof value === 'object') return 'counter' in value ? [`${name} ${formatZxid(value as Zxid)}`] : []
    return [`${name} ${value}`]
  })
  return fields.join(', ')
}
