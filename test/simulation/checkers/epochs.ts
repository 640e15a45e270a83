/** Z2 to Z4, E2, E4, E6: which peer leads which epoch, and which promises were durable before they were sent. */
import type { Effect } from '../../../lib/core/effect.ts'
import type { Input, Now } from '../../../lib/core/input.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { formatZxid, sameZxid, ZERO } from '../../../lib/model/zxid.ts'
import { isQuorumOf, votersIn } from '../faults/quorum.ts'
import type { DiskChange } from '../world/disk/simulated-disk.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { WorldObserver } from '../world/world.ts'
import type { Leadership, Ledger, LedgerListener } from './ledger.ts'
import { Violation } from './violation.ts'

export class EpochChecker implements WorldObserver, LedgerListener {
  readonly #ledger: Ledger
  readonly #counted = new Set<string>()
  /** For each peer, the accepted epochs that others have reported to it since its start. */
  readonly #reported = new Map<PeerId, Map<PeerId, number>>()
  /** The reports when a leader chose its epoch. A voter may reconnect with a later one before the epoch is proposed. */
  readonly #chosenFrom = new Map<string, ReadonlyMap<PeerId, number>>()
  readonly #invited = new Set<string>()
  readonly #rounds = new Map<PeerId, number>()
  readonly #links = new Map<number, PeerId>()
  /** The epoch that a leader has offered over a link. */
  readonly #offered = new Map<number, number>()
  /**
   * For each peer, the last vote that it received from each other peer in each round, by `peer round`. A vote is valid
   * for its whole round.
   */
  readonly #heard = new Map<PeerId, Map<string, PeerId>>()
  /** For each peer, the voters that have granted it their votes since it last led. */
  readonly #granted = new Map<PeerId, Set<PeerId>>()
  /**
   * Peers that were ineligible at some time since their election began. A vote is valid for its round, even if the
   * peer has become eligible since.
   */
  readonly #ineligible = new Set<PeerId>()

  constructor(ledger: Ledger) {
    this.#ledger = ledger
    ledger.world.observe(this)
    ledger.listen(this)
  }

  established({ epoch, leader, adopted, initialLast }: Leadership): void {
    const durable = [...adopted]
    if (!isQuorumOf(this.#ledger.world.lists.at(initialLast), durable)) {
      throw new Violation(
        'Z2',
        `peer ${leader} leads epoch ${epoch}, which only ${durable.join(', ')} have made current with its history`,
      )
    }
  }

  diskChanged(peer: SimulatedPeer, change: DiskChange): void {
    if (change.kind !== 'epochs') return
    const { epochs, before } = change
    if (epochs.accepted < before.accepted || epochs.current < before.current || epochs.current > epochs.accepted) {
      throw new Violation(
        'Z3',
        `peer ${peer.id}: epochs on disk go from ${JSON.stringify(before)} to ${JSON.stringify(epochs)}`,
      )
    }
  }

  /** The promises of a peer are lost with its disk. It may promise the same epoch to the same leader again. */
  wiped(peer: SimulatedPeer): void {
    for (const name of this.#counted) if (name.startsWith(`${peer.id} `)) this.#counted.delete(name)
  }

  started(peer: SimulatedPeer): void {
    this.#reported.set(peer.id, new Map())
    this.#rounds.delete(peer.id)
    this.#ineligible.delete(peer.id)
    this.#heard.set(peer.id, new Map())
    this.#granted.set(peer.id, new Set())
  }

  stepped(peer: SimulatedPeer, input: Input, _now: Now, effects: readonly Effect[]): void {
    const { former, status } = this.#ledger.record(peer.id)
    // A peer is ineligible if its state has diverged (Z31) or its log was too slow to lead. Both statuses count,
    // because an election may begin and end within one step.
    if (former.diverged || status.diverged || former.isIneligible || status.isIneligible) this.#ineligible.add(peer.id)
    else if (former.role !== 'looking' && status.role !== 'looking') this.#ineligible.delete(peer.id)
    if (input.kind === 'linked') this.#links.set(input.link, input.peer)
    if (input.kind === 'message' && input.message.kind === 'leaderInfo')
      this.#offered.set(input.link, input.message.epoch)
    if (input.kind === 'message' && input.message.kind === 'notification') {
      const { round, leader, role } = input.message
      // E7: the vote of a damaged voter does not count.
      const counts = role !== 'repairing' && role !== 'observing'
      if (counts) this.#heard.get(peer.id)!.set(`${this.#links.get(input.link)} ${round}`, leader)
    }
    if (input.kind === 'message' && input.message.kind === 'voteGrant')
      this.#granted.get(peer.id)!.add(this.#links.get(input.link)!)
    for (const effect of effects)
      if (effect.kind === 'send' && effect.message.kind === 'notification' && effect.message.role === 'leading')
        this.#elected(peer, effect.message.round)
    if (former.role === 'looking' && status.role !== 'looking') this.#granted.get(peer.id)!.clear()
    const reported = this.#reported.get(peer.id)!
    if (input.kind === 'message' && input.message.kind === 'learnerInfo' && input.message.role === 'participant')
      reported.set(this.#links.get(input.link)!, input.message.acceptedEpoch)
    for (const effect of effects) {
      if (effect.kind !== 'saveEpochs' || status.role !== 'leading') continue
      const name = `${peer.id} ${peer.life} ${effect.epochs.accepted}`
      if (!this.#chosenFrom.has(name)) this.#chosenFrom.set(name, new Map(reported))
    }
  }

  /** E4: a quorum has voted for the leader, itself included: in one round, or in its campaign. */
  #elected(peer: SimulatedPeer, round: number): void {
    if (this.#ledger.record(peer.id).former.role === 'leading') return
    const list = this.#ledger.listOf(peer.id)
    const heard = this.#heard.get(peer.id)!
    const backers = votersIn(list).filter(id => id === peer.id || heard.get(`${id} ${round}`) === peer.id)
    if (!isQuorumOf(list, backers) && !isQuorumOf(list, [peer.id, ...this.#granted.get(peer.id)!]))
      throw new Violation('E4', `peer ${peer.id} leads with the votes of ${backers.join(', ')}`)
  }

  performed(peer: SimulatedPeer, effect: Effect): void {
    if (effect.kind !== 'send') return
    const { message } = effect
    const { epochs, last } = peer.disk
    if (message.kind === 'ackEpoch' && message.counted) {
      // The step may have changed the peer's status, so the epoch is the one offered over the link.
      const epoch = this.#offered.get(effect.link) ?? 0
      if (epochs.accepted < epoch)
        throw new Violation('Z4', `peer ${peer.id} promises epoch ${epoch} with ${epochs.accepted} on its disk`)
      const name = `${peer.id} ${epoch}`
      if (this.#counted.has(name)) throw new Violation('Z4', `peer ${peer.id} promises epoch ${epoch} twice`)
      this.#counted.add(name)
    } else if (message.kind === 'leaderInfo') this.#invite(peer, message.epoch)
    else if (message.kind === 'notification' && message.role === 'looking') {
      const before = this.#rounds.get(peer.id) ?? 0
      if (message.round < before)
        throw new Violation('E2', `peer ${peer.id} goes from round ${before} to ${message.round}`)
      this.#rounds.set(peer.id, message.round)
      const logged = this.#ledger.listOf(peer.id)
      const isVoter = votersIn(sameZxid(logged.version, ZERO) ? peer.options.config : logged).includes(peer.id)
      if (!isVoter || message.leader !== peer.id || message.round === 0) return
      // An ineligible peer votes with the lowest possible history.
      if (this.#ineligible.has(peer.id) && sameZxid(message.zxid, ZERO) && message.epoch === 0) return
      if (!sameZxid(message.zxid, last) || message.epoch !== epochs.current) {
        const own = `${formatZxid(message.zxid)} of epoch ${message.epoch}`
        throw new Violation(
          'E6',
          `peer ${peer.id} votes with ${own}, but its disk has ${formatZxid(last)} of ${epochs.current}`,
        )
      }
    }
  }

  /** Z4: the epoch is new to a quorum that includes this peer, and its own promise is durable. */
  #invite(peer: SimulatedPeer, epoch: number): void {
    const name = `${peer.id} ${peer.life} ${epoch}`
    if (this.#invited.has(name)) return
    this.#invited.add(name)
    if (peer.disk.epochs.accepted !== epoch) {
      throw new Violation('Z4', `peer ${peer.id} proposes epoch ${epoch} with ${peer.disk.epochs.accepted} on its disk`)
    }
    const reported = this.#chosenFrom.get(name) ?? this.#reported.get(peer.id)!
    const below = [...reported].filter(([id, accepted]) => id !== peer.id && accepted < epoch)
    if (!isQuorumOf(this.#ledger.listOf(peer.id), [peer.id, ...below.map(([id]) => id)])) {
      throw new Violation(
        'Z4',
        `peer ${peer.id} proposes epoch ${epoch}, which is new only to ${below.map(([id]) => id).join(', ')} and itself`,
      )
    }
  }
}
