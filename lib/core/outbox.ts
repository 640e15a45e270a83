/**
 * Collects the effects of one step, and numbers the storage operations. It tracks the ordered ones in flight, because
 * a peer that leaves a role must not vote until its storage queue is empty (E6, ZOOKEEPER-4712).
 */

import type { LinkId, OperationNumber } from '../model/ids.ts'
import type { Epochs } from '../model/messages/log-summary.ts'
import type { PeerMessage, SnapshotBegin } from '../model/messages/messages.ts'
import type { Proposal } from '../model/messages/txn.ts'
import type { ReplacedZnode } from '../model/tree/history-piece.ts'
import type { ReplicaChanges } from '../model/tree/replica-image.ts'
import type { Zxid } from '../model/zxid.ts'
import type { Audited, Effect } from './effect.ts'

export class Outbox {
  readonly #forgetLink: (link: LinkId) => boolean
  #effects: Effect[] | undefined
  /** The states of the last `replaced` effect, while more can be appended to it. */
  #replaced: ReplacedZnode[] | undefined
  #op = 0
  /** The last operation of the ordered queue (log, epochs, snapshots), and the last that has completed. */
  #ordered = 0
  #completed = 0

  /** @param forgetLink removes a link from the core before it is closed. Returns false if it was already removed. */
  constructor(forgetLink: (link: LinkId) => boolean = () => true) {
    this.#forgetLink = forgetLink
  }

  put(effect: Effect): void {
    // Most steps have one effect, and the first `push` would make room for seventeen.
    if (this.#effects === undefined) this.#effects = [effect]
    else this.#effects.push(effect)
  }

  take(): Effect[] {
    const effects = this.#effects ?? []
    this.#effects = undefined
    this.#replaced = undefined
    return effects
  }

  send(link: LinkId, message: PeerMessage): void {
    this.put({ kind: 'send', link, message })
  }
  /** Later messages of this link are ignored. */
  disconnect(link: LinkId, reason: string): void {
    if (this.#forgetLink(link)) this.put({ kind: 'disconnect', link, reason })
  }

  append(proposals: readonly Proposal[]): OperationNumber {
    const op = this.#next()
    this.put({ kind: 'append', op, proposals })
    return op
  }
  truncate(after: Zxid): OperationNumber {
    const op = this.#next()
    this.put({ kind: 'truncate', op, after })
    return op
  }
  saveEpochs(epochs: Epochs, endsRepair = false): OperationNumber {
    const op = this.#next()
    this.put({ kind: 'saveEpochs', op, epochs, ...(endsRepair ? { endsRepair } : {}) })
    return op
  }
  installSnapshot(link: LinkId, begin: SnapshotBegin): OperationNumber {
    const op = this.#next()
    this.put({ kind: 'installSnapshot', op, link, begin })
    return op
  }
  /** Numbers the next checkpoint. Checkpoints run concurrently with the log, outside the ordered queue. */
  checkpointNumber(): OperationNumber {
    this.#op += 1
    return this.#op as OperationNumber
  }
  checkpoint(op: OperationNumber, changes: ReplicaChanges): void {
    this.put({ kind: 'checkpoint', op, changes })
    this.#replaced = undefined
  }
  /** The states of one step share an effect, unless a checkpoint comes between them. */
  replaced(state: ReplacedZnode): void {
    if (this.#replaced === undefined) {
      this.#replaced = []
      this.put({ kind: 'replaced', states: this.#replaced })
    }
    this.#replaced.push(state)
  }
  audit(event: Audited): void {
    this.put({ kind: 'audit', event })
  }
  report(level: 'info' | 'warn' | 'error', message: string): void {
    this.put({ kind: 'report', level, message })
  }

  /** An ordered operation has completed, and so have all before it. */
  completed(op: OperationNumber): void {
    if (op > this.#completed) this.#completed = op
  }

  get drained(): boolean {
    return this.#completed >= this.#ordered
  }

  #next(): OperationNumber {
    this.#op += 1
    this.#ordered = this.#op
    return this.#op as OperationNumber
  }
}
