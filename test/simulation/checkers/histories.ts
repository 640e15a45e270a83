/**
 * Hand-written histories of three voters, for the checkers that no mutant reaches first. For example, a mutant that
 * gives an epoch two leaders breaks Z4 before it breaks Z1. Each bad history has a good twin with the same beginning.
 */
import type { Effect } from '../../../lib/core/effect.ts'
import type { Input } from '../../../lib/core/input.ts'
import type { PeerInitial } from '../../../lib/core/peer.ts'
import type { PeerStatus } from '../../../lib/core/peer-status.ts'
import type { OperationNumber, PeerId, SessionId } from '../../../lib/model/ids.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import { sameZxid, ZERO, type Zxid, zxid } from '../../../lib/model/zxid.ts'
import { World } from '../world/world.ts'
import { BroadcastChecker } from './broadcast.ts'
import { Ledger } from './ledger.ts'

const TICK = { kind: 'tick' } as Input
const OP = 1 as OperationNumber

/** Reports steps to the ledger and the broadcast checker. No core runs, and every append is durable at once. */
export class Replay {
  readonly #world = new World({
    seed: 1,
    voters: 3,
    observers: 0,
    checkpointEntries: 100,
    entriesKept: 100,
    networkMs: 1,
    diskMs: 1,
  })
  readonly #ledger = new Ledger(this.#world)
  readonly #broadcast = new BroadcastChecker(this.#ledger)

  constructor() {
    for (const peer of this.#world.peers.values()) {
      const log = () => this.#ledger.record(peer.id).log
      const disk = {
        entries: [],
        covers: (at: Zxid) => sameZxid(at, ZERO) || log().some(each => sameZxid(each.zxid, at)),
        get last() {
          return log().at(-1)?.zxid ?? ZERO
        },
      }
      Object.assign(peer, { disk, core: { status: { role: 'following', committed: ZERO, applied: ZERO } } })
      this.#ledger.started(peer, { history: { base: ZERO }, image: { zxid: ZERO } } as PeerInitial['recovered'])
    }
  }

  /** The peer becomes the established leader of the epoch. */
  leads(id: number, epoch: number): this {
    const status = { role: 'leading', phase: 'broadcast', serving: true, epoch } as PeerStatus
    return this.#step(id, TICK, [{ kind: 'statusChanged', status }], status)
  }

  proposes(id: number, ...proposals: Proposal[]): this {
    return this.#step(id, TICK, [{ kind: 'append', op: OP, proposals }])
  }

  /** The peer logs proposals that it has received. */
  logs(id: number, ...proposals: Proposal[]): this {
    for (const proposal of proposals) {
      const input = { kind: 'message', message: { kind: 'proposal', proposal } } as Input
      this.#step(id, input, [{ kind: 'append', op: OP, proposals: [proposal] }])
    }
    return this
  }

  /** The peer follows a new leader, which truncates its whole log. */
  truncates(id: number): this {
    return this.#step(id, TICK, [{ kind: 'truncate', op: OP, after: ZERO }], { role: 'following' })
  }

  /** The peer applies its log up to this proposal. */
  applies(id: number, { zxid: applied }: Proposal): this {
    return this.#step(id, TICK, [], { applied })
  }

  #step(id: number, input: Input, effects: readonly Effect[], change: Partial<PeerStatus> = {}): this {
    const peer = this.#world.peer(id as PeerId)
    Object.assign(peer, { core: { status: { ...peer.core!.status, ...change } } })
    this.#ledger.stepped(peer, input, peer.now(), effects)
    this.#broadcast.stepped(peer, input, peer.now(), effects)
    return this
  }
}

function proposal(at: Zxid, previous: Zxid): Proposal {
  return { zxid: at, previous, session: '1' as SessionId, cxid: 1, time: 0, txn: { kind: 'error', code: 'NO_NODE' } }
}

const first = proposal(zxid(1, 1), ZERO)
const second = proposal(zxid(1, 2), first.zxid)
/** The first proposal of a leader of epoch 2 whose log was empty. */
const rival = proposal(zxid(2, 1), ZERO)

export interface HandWrittenHistory {
  readonly title: string
  /** The row of the violation that the bad ending must cause. */
  readonly row: string
  beginning(replay: Replay): void
  bad(replay: Replay): void
  good(replay: Replay): void
}

export const histories: readonly HandWrittenHistory[] = [
  {
    title: 'Z1: two peers lead one epoch',
    row: 'Z1',
    beginning: replay => replay.leads(1, 1),
    bad: replay => replay.leads(2, 1),
    good: replay => replay.leads(2, 2),
  },
  {
    title: 'Z8: two peers apply different first writes',
    row: 'Z8',
    beginning: replay => {
      replay.leads(1, 1).proposes(1, first)
      replay.leads(3, 2).proposes(3, rival).logs(2, rival).applies(3, rival)
    },
    bad: replay => replay.applies(1, first),
    good: replay => replay.truncates(1).logs(1, rival).applies(1, rival),
  },
  {
    title: 'Z9: a peer skips a committed write',
    row: 'Z9',
    beginning: replay => replay.leads(1, 1).proposes(1, first, second).logs(2, first, second).applies(1, second),
    bad: replay => replay.logs(3, second).applies(3, second),
    good: replay => replay.logs(3, first, second).applies(3, second),
  },
  {
    title: 'Z9, Z10: a peer applies the proposals of a leader in reverse order',
    row: 'Z9',
    beginning: replay => replay.leads(1, 1).proposes(1, first, second).logs(2, first, second).applies(1, second),
    bad: replay => replay.logs(3, second, first).applies(3, second),
    good: replay => replay.logs(3, first, second).applies(3, second),
  },
  {
    title: 'Z12: a write of an old epoch commits after a leader was established without it',
    row: 'Z12',
    beginning: replay => replay.leads(1, 1).proposes(1, first).logs(2, first),
    bad: replay => replay.leads(3, 2).applies(1, first),
    good: replay => replay.leads(2, 2).applies(1, first),
  },
  {
    title: 'Z13: a leader is established without a committed write',
    row: 'Z13',
    beginning: replay => replay.leads(1, 1).proposes(1, first).logs(2, first).applies(1, first),
    bad: replay => replay.leads(3, 2),
    good: replay => replay.leads(2, 2),
  },
]
