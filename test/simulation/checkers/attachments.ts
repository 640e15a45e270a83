/**
 * C2, W1 to W5, W7: what a peer sends to an attached client.
 * - Answers come in the order of requests, each once.
 * - Every event of a watch comes before an answer that reflects the change.
 * - No event comes without a watch.
 */

import type { Effect } from '../../../lib/core/effect.ts'
import type { Input } from '../../../lib/core/input.ts'
import type { ClientId, PeerId } from '../../../lib/model/ids.ts'
import type { Request, SetWatchesRequest } from '../../../lib/model/messages/request.ts'
import type { Response } from '../../../lib/model/messages/response.ts'
import type { TreeChange, WatchEvent, WatchEventType } from '../../../lib/model/messages/watch-event.ts'
import { type Acl, type Identities, OPEN_ACL_UNSAFE, Permission } from '../../../lib/model/tree/acl.ts'
import { parentOf } from '../../../lib/model/tree/path.ts'
import { formatZxid, isAfter, sameZxid, ZERO, type Zxid } from '../../../lib/model/zxid.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { WorldObserver } from '../world/world.ts'
import { zxidKey } from '../world/zxid-key.ts'
import { isRefusedEagerly } from './calls/eager-refusals.ts'
import { mayDo } from './calls/model-access.ts'
import type { ModelTree } from './calls/model-tree.ts'
import type { Committed, Ledger } from './ledger.ts'
import { Violation } from './violation.ts'

interface Attached {
  readonly client: ClientId
  readonly peer: PeerId
  /** The identities that the client has proved so far. */
  identities: Identities
  readonly waiting: { readonly cxid: number; readonly request: Request }[]
  /** Registered watches, by path. */
  readonly data: Set<string>
  readonly child: Set<string>
  /** Events that must come next, in order. */
  expected: { readonly type: WatchEventType; readonly path: string; readonly zxid: Zxid }[]
  /** Events that setWatches caused, until its answer. */
  made: WatchEvent[]
  /** Commits up to here have been processed. */
  at: Zxid
  last: Zxid
}

export class AttachmentChecker implements WorldObserver {
  readonly #ledger: Ledger
  readonly #model: ModelTree
  readonly #attached = new Map<ClientId, Attached>()
  /**
   * The zxids at which each path was created or its children changed, in order. Covers the part of the chain read so
   * far.
   */
  readonly #childChanges = new Map<string, number[]>()
  #noted = 0

  constructor(ledger: Ledger, model: ModelTree) {
    this.#ledger = ledger
    this.#model = model
    ledger.world.observe(this)
  }

  stepped(peer: SimulatedPeer, input: Input): void {
    if (input.kind === 'clientAttached') {
      const { client, attachment } = input
      const rest = {
        identities: attachment.identities,
        waiting: [],
        data: new Set<string>(),
        child: new Set<string>(),
        expected: [],
        made: [],
        at: ZERO,
        last: ZERO,
      }
      this.#attached.set(client, { client, peer: peer.id, ...rest })
    } else if (input.kind === 'request') {
      const attached = this.#attached.get(input.client)
      attached?.waiting.push({ cxid: input.cxid, request: input.request })
      if (attached !== undefined && input.request.kind === 'authenticated') {
        // The old identities apply to what was applied so far.
        this.#expectUpTo(attached, this.#ledger.record(peer.id).former.applied)
        attached.identities = [...attached.identities, ...input.request.identities]
      }
    } else if (input.kind === 'clientDetached') this.#attached.delete(input.client)
  }

  performed(_peer: SimulatedPeer, effect: Effect, input: Input): void {
    if (effect.kind === 'detachClient') {
      const attached = this.#attached.get(effect.client)
      // A call may arrive in the step that detaches its client, because the client's lease has ended. The peer does not
      // take it, and the client's host fails it.
      const late = input.kind === 'request' && input.client === effect.client ? input.cxid : undefined
      const unanswered = attached?.waiting.filter(each => each.cxid !== late).length ?? 0
      if (unanswered > 0)
        throw new Violation('C2', `client ${effect.client} is detached with ${unanswered} calls unanswered`)
      this.#attached.delete(effect.client)
    } else if (effect.kind === 'reply' || effect.kind === 'fail') {
      const attached = this.#of(effect.client, effect.kind)
      const next = attached.waiting.shift()
      if (next?.cxid !== effect.cxid)
        throw new Violation(
          'C2',
          `client ${effect.client} is answered ${effect.cxid}, the next in order is ${next?.cxid}`,
        )
      if (effect.kind === 'reply') this.#reply(attached, next.request, effect.zxid, effect.response)
    } else if (effect.kind === 'notify') this.#notify(this.#of(effect.client, effect.kind), effect.event)
  }

  crashed(peer: SimulatedPeer): void {
    for (const [client, attached] of this.#attached) if (attached.peer === peer.id) this.#attached.delete(client)
  }
  stopped(peer: SimulatedPeer): void {
    this.crashed(peer)
  }

  #of(client: ClientId, what: string): Attached {
    const attached = this.#attached.get(client)
    if (attached === undefined) throw new Violation('C2', `${what} for client ${client}, which is not attached`)
    return attached
  }

  #reply(attached: Attached, request: Request, zxid: Zxid, response: Response): void {
    // An eager refusal has no place in the order.
    if (isRefusedEagerly(this.#ledger, request, zxid, response)) return
    if (isAfter(attached.last, zxid))
      throw new Violation(
        'C3',
        `client ${attached.client} is answered at ${formatZxid(zxid)} after ${formatZxid(attached.last)}`,
      )
    attached.last = zxid
    this.#expectUpTo(attached, zxid)
    const missed = attached.expected[0]
    if (missed !== undefined) {
      const event = `${missed.type} ${missed.path} of ${formatZxid(missed.zxid)}`
      throw new Violation(
        'W1',
        `client ${attached.client} is answered at ${formatZxid(zxid)} before it receives ${event}`,
      )
    }
    if (request.kind === 'setWatches') return this.#restored(attached, request, zxid)
    if (attached.made.length > 0)
      throw new Violation('W5', `client ${attached.client} receives ${attached.made[0]!.type} without a change`)
    if (!('watch' in request) || !request.watch) return
    const missing = request.kind === 'exists' && response.kind === 'error' && response.code === 'NO_NODE'
    if (response.kind === 'error' && !missing) return
    const kind = request.kind === 'getChildren' ? attached.child : attached.data
    kind.add(request.path)
  }

  #notify(attached: Attached, event: WatchEvent): void {
    if (event.zxid === undefined) {
      attached.made.push(event)
      return
    }
    this.#expectUpTo(attached, event.zxid)
    const next = attached.expected[0]
    const index = attached.expected.findIndex(
      each => each.type === event.type && each.path === event.path && sameZxid(each.zxid, event.zxid!),
    )
    if (index === -1) {
      throw new Violation(
        this.#mayHear(attached, event) ? 'W3' : 'W7',
        `client ${attached.client} receives ${event.type} ${event.path} of ${formatZxid(event.zxid)}, for which it has no watch`,
      )
    }
    if (!sameZxid(next!.zxid, event.zxid))
      throw new Violation(
        'W2',
        `client ${attached.client} receives ${formatZxid(event.zxid)} before ${formatZxid(next!.zxid)}`,
      )
    attached.expected.splice(index, 1)
  }

  #mayHear({ identities }: Attached, { path, zxid, type }: WatchEvent): boolean {
    const key = zxidKey(zxid!) - (type === 'deleted' ? 0.5 : 0)
    const acl = this.#model.before(path, key)?.acl
    return acl === undefined || mayDo(acl, identities, Permission.READ)
  }

  /** Collects the events that the commits up to `zxid` fire, by ZooKeeper's table of watches and events. */
  #expectUpTo(attached: Attached, zxid: Zxid): void {
    if (!isAfter(zxid, attached.at)) return
    const from = sameZxid(attached.at, ZERO) ? 0 : this.#ledger.at(attached.at)!.index + 1
    const to = this.#ledger.at(zxid)?.index ?? -1
    attached.at = zxid
    if (attached.data.size + attached.child.size === 0) return
    for (let index = from; index <= to; index++) this.#fire(attached, this.#ledger.chain[index]!)
  }

  #fire(attached: Attached, { changes, proposal: { zxid } }: Committed): void {
    const { data, child, expected } = attached
    for (const change of changes) {
      const { type, path } = change
      const watched = data.delete(path)
      const gone = type === 'deleted' && child.delete(path)
      if ((watched || gone) && this.#mayBeNotified(attached, this.#aclOf(change, zxid)))
        expected.push({ type, path, zxid })
      if (type === 'dataChanged' || path === '/') continue
      const parent = parentOf(path)
      if (child.delete(parent) && this.#mayBeNotified(attached, this.#aclOfParent(parent, zxid)))
        expected.push({ type: 'childrenChanged', path: parent, zxid })
    }
  }

  #mayBeNotified({ identities }: Attached, acl: Acl | undefined): boolean {
    return acl !== undefined && mayDo(acl, identities, Permission.READ)
  }

  /** The ACL of a changed znode. If one txn created and deleted the znode, only the txn has its ACL. */
  #aclOf({ type, path, acl }: TreeChange, zxid: Zxid): Acl | undefined {
    const key = zxidKey(zxid) - (type === 'deleted' ? 0.5 : 0)
    return this.#model.before(path, key)?.acl ?? acl
  }

  #aclOfParent(path: string, zxid: Zxid): Acl {
    const key = zxidKey(zxid)
    return (this.#model.before(path, key) ?? this.#model.before(path, key - 0.5))?.acl ?? OPEN_ACL_UNSAFE
  }

  /**
   * W4: a restored watch fires at once if its znode has changed since, otherwise it is registered again. W7: the client
   * receives events only for znodes that it may read.
   */
  #restored(attached: Attached, request: SetWatchesRequest, zxid: Zxid): void {
    const key = zxidKey(zxid)
    const since = zxidKey(request.since)
    const expected: string[] = []
    const expectEvent = (type: WatchEvent['type'], path: string, { acl }: { readonly acl: Acl }) => {
      if (this.#mayBeNotified(attached, acl)) expected.push(`${type} ${path}`)
    }
    for (const path of request.data) {
      const znode = this.#model.before(path, key)
      if (znode === undefined) expected.push(`deleted ${path}`)
      else if (znode.modifiedAt > since) expectEvent('dataChanged', path, znode)
      else attached.data.add(path)
    }
    for (const path of request.exist) {
      const znode = this.#model.before(path, key)
      if (znode === undefined) attached.data.add(path)
      else expectEvent('created', path, znode)
    }
    for (const path of request.child) {
      const znode = this.#model.before(path, key)
      if (znode === undefined) expected.push(`deleted ${path}`)
      else if (this.#childrenChangedAt(path, key) > since) expectEvent('childrenChanged', path, znode)
      else attached.child.add(path)
    }
    const reported = attached.made.map(({ type, path }) => `${type} ${path}`)
    attached.made = []
    if (reported.sort().join() !== expected.sort().join()) {
      throw new Violation(
        'W4',
        `client ${attached.client} restores its watches at ${formatZxid(zxid)} and receives [${reported}], not [${expected}]`,
      )
    }
  }

  #childrenChangedAt(path: string, key: number): number {
    const { chain } = this.#ledger
    for (; this.#noted < chain.length; this.#noted++) this.#noteChildren(chain[this.#noted]!)
    return this.#childChanges.get(path)?.findLast(at => at <= key) ?? 0
  }

  #noteChildren({ changes, proposal }: Committed): void {
    const at = zxidKey(proposal.zxid)
    const note = (path: string) => {
      const before = this.#childChanges.get(path)
      if (before === undefined) this.#childChanges.set(path, [at])
      else before.push(at)
    }
    for (const { type, path } of changes) {
      if (type === 'dataChanged') continue
      if (path !== '/') note(parentOf(path))
      if (type === 'created') note(path)
    }
  }
}
