/**
 * One attachment's answers, while the store lacks a write that they confirm (store-rules.ts).
 * - vivarium's client gets the answer at once, marked `unstored`, and an event when the store has the write. It holds
 *   the result back by itself (client/session/store-waits.ts), so no other call queues behind it.
 * - Any other client gets all answers in order. One is held for a quarter of the session timeout at most, so that the
 *   answers to pings come in time. It then says CONNECTION_LOSS, the one code that means "outcome unknown".
 *   While the store is late, its further lasting writes are refused before they take effect.
 */

import type { Effect } from '../../core/effect.ts'
import type { ClientId } from '../../model/ids.ts'
import { STORED_PATH } from '../../model/messages/peer-paths.ts'
import { type ClientRequest, isZnodeWrite, type ZnodeWrite } from '../../model/messages/request.ts'
import { type ErrorResponse, errorResponse, type Response, STORE_REFUSAL } from '../../model/messages/response.ts'
import { isAfter, later, ZERO, type Zxid } from '../../model/zxid.ts'
import type { ClientClock } from '../../platform/clock.ts'
import { neededBy, needsStore } from './store-rules.ts'
import { STORE_LATE_MS, type UnstoredWrites } from './unstored-writes.ts'

const SESSION_SHARE = 1 / 4

export type ClientEffect = Extract<Effect, { readonly kind: 'attached' | 'reply' | 'fail' | 'notify' | 'detachClient' }>
export type Serving = { readonly kind: 'serving'; readonly serving: boolean; readonly confirming: boolean }
/** What an attachment delivers to its client. */
export type Item = ClientEffect | Serving | { readonly kind: 'closing' }

interface Dependencies {
  readonly writes: UnstoredWrites
  readonly clock: Pick<ClientClock, 'now' | 'schedule'>
  readonly client: ClientId
  readonly isEmbedded: boolean
  readonly deliver: (item: Item) => void
}

interface Held {
  readonly item: Item
  readonly needs: Zxid
  readonly until: number
  /** Replaces the answer if the store lacks `needs` at `until`. */
  readonly late?: Response
}

export class HeldAnswers {
  readonly #deps: Dependencies
  /** The unanswered writes that may wait, and the answers that replace those of the core, by cxid. */
  #sent = new Map<number, ZnodeWrite | ErrorResponse>()
  readonly #held: Held[] = []
  #waitsItself: boolean
  /** The last zxid for which the client waits by itself, and the last that it knows to be stored. */
  #awaited = ZERO
  #told = ZERO
  #closeCxid: number | undefined
  #limitMs = STORE_LATE_MS
  #cancel: (() => void) | undefined

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.#waitsItself = deps.isEmbedded
  }

  /** Whether an answer is held, which no other may overtake. */
  get isHolding(): boolean {
    return this.#held.length > 0
  }

  get isLate(): boolean {
    return this.#deps.writes.waitedMs >= this.#limitMs
  }

  /** @param offer passes a request to the core, and returns whether that has taken it */
  send(cxid: number, request: ClientRequest, offer: (request: ClientRequest) => boolean): void {
    if (request.kind === 'closeSession') this.#closeCxid = cxid
    if (!isZnodeWrite(request)) return void offer(request)
    this.#waitsItself ||= request.durable !== undefined
    if (request.durable === false) return void offer(request)
    if (this.#waitsItself || !this.isLate || !needsStore(request, this.#deps.writes.tree)) {
      if (offer(request)) this.#sent.set(cxid, request)
      return
    }
    // A ping takes the place of the request, so the refusal is answered in order.
    if (offer({ kind: 'ping' })) this.#sent.set(cxid, STORE_REFUSAL)
  }

  /** The client waits for this zxid. It gets an event when the store has it. */
  watch(zxid: Zxid): void {
    const { writes } = this.#deps
    if (!isAfter(zxid, writes.stored)) return
    this.#awaited = later(this.#awaited, zxid)
    writes.listeners.add(this.#release)
  }

  push(item: Item): void {
    const { clock, isEmbedded, deliver } = this.#deps
    if (item.kind === 'attached' && !isEmbedded) this.#limitMs = Math.min(STORE_LATE_MS, SESSION_SHARE * item.timeoutMs)
    // A lease must learn of these at once.
    if (item.kind === 'serving' || item.kind === 'closing') return deliver(item)
    const held = item.kind === 'reply' ? this.#answer(item) : { item, needs: ZERO }
    if (item.kind === 'fail') this.#forget(item.cxid)
    if (!this.isHolding && held.needs === ZERO) return deliver(held.item)
    this.#held.push({ ...held, until: clock.now() + (this.isLate ? 0 : this.#limitMs) })
    this.#deps.writes.listeners.add(this.#release)
    this.#release()
    // The attachment ends. After a close, the answers may still wait.
    if (item.kind === 'detachClient' && this.#closeCxid === undefined) this.#release(Number.POSITIVE_INFINITY)
  }

  end(): void {
    this.#held.length = 0
    this.#awaited = ZERO
    this.#release()
  }

  /** The former tables of an old Map are old too, and would keep the answered requests with their data. */
  #forget(cxid: number): void {
    if (this.#sent.delete(cxid) && this.#sent.size === 0) this.#sent = new Map()
  }

  #answer(item: Extract<Item, { readonly kind: 'reply' }>): Omit<Held, 'until'> {
    const { writes } = this.#deps
    const sent = this.#sent.get(item.cxid)
    // The answer to a close ends the client, so the results that it holds back come first.
    if (item.cxid === this.#closeCxid) return { item, needs: this.#awaited }
    if (sent === undefined) return { item, needs: ZERO }
    this.#forget(item.cxid)
    if (sent.kind === 'error') return { item: { ...item, response: sent }, needs: ZERO }
    const needs = neededBy(sent, item.response, writes)
    writes.want(needs)
    if (!isAfter(needs, writes.stored)) return { item, needs: ZERO }
    if (!this.#waitsItself) return { item, needs, late: errorResponse('CONNECTION_LOSS') }
    this.watch(needs)
    return { item: { ...item, response: { kind: 'unstored', needs, response: item.response } }, needs: ZERO }
  }

  readonly #release = (now = this.#deps.clock.now()): void => {
    const { writes, clock, client, deliver } = this.#deps
    const { stored } = writes
    if (isAfter(this.#awaited, this.#told) && isAfter(stored, this.#told)) {
      this.#told = stored
      deliver({ kind: 'notify', client, event: { type: 'dataChanged', path: STORED_PATH, zxid: stored } })
    }
    const waiting = this.#held.findIndex(
      ({ needs, until }) => isAfter(needs, stored) && now < until && !writes.isClosed,
    )
    for (const { item, needs, late } of this.#held.splice(0, waiting < 0 ? this.#held.length : waiting))
      deliver(item.kind === 'reply' && late && isAfter(needs, stored) ? { ...item, response: late } : item)
    if (this.isHolding) {
      this.#cancel ??= clock.schedule(Math.ceil(this.#held[0]!.until - now), this.#expire)
      return
    }
    this.#cancel?.()
    this.#cancel = undefined
    if (!isAfter(this.#awaited, stored)) writes.listeners.delete(this.#release)
  }

  readonly #expire = (): void => {
    this.#cancel = undefined
    this.#release()
  }
}
