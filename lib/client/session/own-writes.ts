/** The last write and read of a client in each epoch, over all its sessions. A restore loses the end of an epoch. */
import { DURABLE_PATHS } from '../../model/messages/peer-paths.ts'
import { type ClientRequest, isZnodeWrite } from '../../model/messages/request.ts'
import type { ResponseAt } from '../../model/messages/response.ts'
import { sameZxid, ZERO, type Zxid } from '../../model/zxid.ts'

const EPOCHS_MAX = 1000

export interface OwnWrite {
  /** The client numbers its writes from 1, in the order of the calls. */
  readonly number: number
  /** Of the answer. Without an answer, the write may have taken effect at any time after this zxid. */
  readonly zxid: Zxid
  readonly isAnswered: boolean
}

export class OwnWrites {
  /** Of all writes, whatever their outcome. */
  count = 0
  /** `durable(zk)` has confirmed the writes up to this number. */
  confirmedCount = 0
  /** Of the answered reads. */
  readCount = 0
  readonly #writes: OwnWrite[] = []
  readonly #reads: { number: number; zxid: Zxid }[] = []
  readonly #reported = new WeakSet<OwnWrite>()
  /** `durable(zk)` has reported these as lost. It repeats that until the client writes again. */
  #lastReported: readonly OwnWrite[] | undefined

  /** The writes for which `durable(zk)` answers. */
  get unconfirmed(): readonly OwnWrite[] {
    return [...(this.#lastReported ?? []), ...this.after(this.confirmedCount).filter(each => !this.#reported.has(each))]
  }

  /** The writes that `durable(zk)` has confirmed. A damaged or outdated backup can still lose them. */
  get confirmed(): readonly OwnWrite[] {
    return this.#writes.filter(each => each.number <= this.confirmedCount && !this.#reported.has(each))
  }

  /** The writes after the first `count`, whatever other callers have been told about them. */
  after(count: number): readonly OwnWrite[] {
    return this.#writes.filter(({ number }) => number > count)
  }

  /** The zxids at which the reads after the first `count` were answered. */
  readsAfter(count: number): Zxid[] {
    return this.#reads.filter(({ number }) => number > count).map(({ zxid }) => zxid)
  }

  /** The polls of `durable()` do not count, because they show no data. */
  read(request: ClientRequest, zxid: Zxid): void {
    if (request.kind === 'getData' && request.path.startsWith(DURABLE_PATHS)) return
    const number = ++this.readCount
    const last = this.#reads.at(-1)
    if (last?.zxid.epoch === zxid.epoch) {
      last.number = number
      last.zxid = zxid
    } else if (this.#reads.push({ number, zxid }) > EPOCHS_MAX) this.#reads.shift()
  }

  /** Returns the number of a write, and undefined for any other request. */
  sent(request: ClientRequest): number | undefined {
    return isZnodeWrite(request) ? ++this.count : undefined
  }

  /** A refused write counts too: with `ifMissing`, the caller relies on the znode that has caused NODE_EXISTS. */
  answered(number: number | undefined, { zxid, response }: ResponseAt): void {
    const last = this.#writes.at(-1)
    // A client that had seen no zxid would otherwise answer for restores from before its start.
    if (last !== undefined && sameZxid(last.zxid, ZERO)) this.#writes.splice(-1, 1, { ...last, zxid })
    if (number === undefined) return
    if (response.kind !== 'error') this.#lastReported = undefined
    this.#add({ number, zxid, isAnswered: true })
  }

  /** The outcome of the request is unknown. */
  unanswered(number: number | undefined, lastSeen: Zxid): void {
    if (number !== undefined) this.#add({ number, zxid: lastSeen, isAnswered: false })
  }

  reportedLost(lost: readonly OwnWrite[]): void {
    this.#lastReported = lost
    for (const each of lost) this.#reported.add(each)
  }

  #add(write: OwnWrite): void {
    const last = this.#writes.at(-1)
    if (last?.zxid.epoch !== write.zxid.epoch) this.#writes.push(write)
    // A later write may be aborted before this one is answered.
    else if (write.number > last.number) this.#writes[this.#writes.length - 1] = write
    if (this.#writes.length > EPOCHS_MAX) this.#writes.shift()
  }
}
