/**
 * One consumer of `changes$`, over all restarts of its application. It resumes from the token of its last record.
 * - It receives every txn of its subtree, once and in order (W11), as a whole (W12), with the previous values or none.
 * - A snapshot is the subtree at its zxid. Only a snapshot may skip txns (W13).
 */
import { Subscription } from 'rxjs'
import type { Client } from '../../../../lib/client/client.ts'
import type { ChangeRecord, FeedZnode, TransactionRecord } from '../../../../lib/client/streams/changes.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Chain, Committed } from './chain.ts'
import { differs } from './differences.ts'
import type { Verdict } from './verdict.ts'

const decoder = new TextDecoder()

export class FeedHistory {
  readonly name: string
  readonly path: string
  readonly #chain: Chain
  readonly #verdict: Verdict
  #subscription = new Subscription()
  #live = false
  #token: string | undefined
  #at = 0n

  constructor(name: string, path: string, chain: Chain, verdict: Verdict) {
    this.name = name
    this.path = path
    this.#chain = chain
    this.#verdict = verdict
  }

  /** Resumes with another client, maybe at another peer. */
  goOn(client: Client<string>): void {
    this.stop()
    const subscription = new Subscription()
    this.#subscription = subscription
    this.#live = true
    const over = (): void => {
      if (this.#subscription === subscription) this.#live = false
    }
    subscription.add(
      client.changes$(this.path, { since: this.#token }).subscribe({
        next: record => this.#verdict.guard(() => this.#next(record)),
        error: ({ code, message }) => {
          over()
          if (code !== 'SESSION_EXPIRED') this.#verdict.report('W11', `${this} ends with ${code}: ${message}`)
        },
        complete: over,
      }),
    )
  }

  stop(): void {
    this.#live = false
    this.#subscription.unsubscribe()
  }

  /** The first txn that it has not received. */
  get missing(): bigint | undefined {
    return this.#live ? this.#chain.behind(this.#at).find(entry => this.#expected(entry).length > 0)?.zxid : undefined
  }

  #next(record: ChangeRecord<string>): void {
    const { type, zxid, token } = record
    if (zxid < this.#at || (zxid === this.#at && type === 'transaction'))
      throw new Violation('W11', `${this} receives ${zxid} after ${this.#at}`)
    if (type === 'transaction') this.#transaction(record)
    else {
      this.#snapshot(record.znodes, zxid)
      const isBegin = this.#token === undefined
      if (isBegin !== (type === 'snapshot')) throw new Violation('W13', `${this} receives a ${type} at ${zxid}`)
    }
    this.#at = zxid
    this.#token = token
  }

  #transaction({ zxid, changes }: TransactionRecord<string>): void {
    for (const entry of this.#chain.behind(this.#at)) {
      const expected = this.#expected(entry)
      if (entry.zxid < zxid && expected.length > 0)
        throw new Violation('W11', `${this} receives ${zxid}, but not ${entry.zxid}: ${expected.map(say)}`)
      if (entry.zxid < zxid) continue
      const reported = changes.map(({ kind, path, value }) => `${kind} ${path} ${value ?? ''}`)
      const wanted = expected.map(say)
      if (reported.join() !== wanted.join())
        throw new Violation('W12', `${this} receives ${zxid}: ${reported}. It was ${wanted}`)
      for (const [index, change] of changes.entries()) {
        if (!('previous' in change) || (change.previous ?? '') === expected[index]!.previous) continue
        const was = expected[index]!.previous
        throw new Violation('W11', `${this} receives ${zxid}: ${change.path} was ${change.previous}, not ${was}`)
      }
      return
    }
    throw new Violation('C6', `${this} receives ${zxid}, which is not committed`)
  }

  #snapshot(znodes: ReadonlyMap<string, FeedZnode<string>>, zxid: bigint): void {
    const there = this.#chain.before(this.path, zxid) === undefined ? [] : [this.path]
    const wanted = [...there, ...this.#chain.below(this.path, zxid)].sort()
    const reported = [...znodes.keys()].sort()
    if (reported.join() !== wanted.join())
      throw new Violation('W13', `${this} at ${zxid} is ${reported}, not ${wanted}`)
    for (const [path, { value, stat }] of znodes) {
      const wrong = differs(this.#chain.before(path, zxid), value ?? '', stat)
      if (wrong !== undefined) throw new Violation('W13', `${this} at ${zxid}: ${path}: ${wrong}`)
    }
  }

  /** The changes in the subtree, derived from the txn alone. */
  #expected({ zxid, proposal: { txn }, changes }: Committed): Expected[] {
    const values = new Map<string, string | undefined>()
    const before = (path: string): string | undefined =>
      values.has(path) ? values.get(path) : this.#chain.before(path, zxid - 1n)?.value
    const found: Expected[] = []
    const add = (kind: Expected['kind'], path: string, value: string): void => {
      if (path === this.path || path.startsWith(`${this.path}/`))
        found.push({ kind, path, value, previous: before(path) })
      values.set(path, kind === 'deleted' ? undefined : value)
    }
    if (txn.kind === 'closeSession') for (const { path } of changes) add('deleted', path, '')
    else
      for (const step of txn.kind === 'multi' ? txn.steps : [txn]) {
        const path = 'path' in step ? this.#chain.relative(step.path) : undefined
        if (path === undefined) continue
        if (step.kind === 'create') add('created', path, decoder.decode(step.data ?? new Uint8Array(0)))
        else if (step.kind === 'setData') add('changed', path, decoder.decode(step.data ?? new Uint8Array(0)))
        else if (step.kind === 'delete') add('deleted', path, '')
      }
    return found
  }

  toString(): string {
    return `${this.name} changes$ ${this.path}`
  }
}

interface Expected {
  readonly kind: 'created' | 'changed' | 'deleted'
  readonly path: string
  readonly value: string
  readonly previous: string | undefined
}

function say({ kind, path, value }: Expected): string {
  return `${kind} ${path} ${value}`
}
