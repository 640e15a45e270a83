/** Writes through every pod, and follows the holders of the lock of service.mjs. It runs until the process exits. */
import { ok } from 'node:assert/strict'
import { createSocket } from 'node:dgram'
import { eventually } from '../../../support/until.ts'
import { Holders } from '../store/holders.ts'
import { type Cluster, LIMIT_MS, type Pod } from './cluster.ts'

const WRITE_PERIOD_MS = 250
const REPORT_PORT = 9000

/** Rejects unless the answer is a success. */
export async function ask<T>({ address }: Pod, method: string, path: string): Promise<T> {
  ok(address, 'the pod has no address yet')
  const response = await fetch(`http://${address}:8080${path}`, { method, signal: AbortSignal.timeout(3000) })
  const text = await response.text()
  ok(response.ok, text)
  return JSON.parse(text)
}

/** The longest time between two events. */
class Pause {
  lastAt = 0
  longestMs = 0

  end(): void {
    const now = performance.now()
    this.longestMs = Math.max(this.longestMs, now - this.lastAt)
    this.lastAt = now
  }
}

type Pods = Pick<Cluster, 'pods' | 'look'>

export class Load {
  readonly holders = new Holders()
  readonly withoutWrite = new Pause()
  readonly withoutHolder = new Pause()
  readonly #cluster: Pods
  /** Those that were acknowledged. */
  readonly #orders = new Set<string>()
  #sent = 0

  constructor(cluster: Pods, lookMs = 2000) {
    this.#cluster = cluster
    createSocket('udp4', message => {
      const { pod, at, ...report } = JSON.parse(String(message))
      this.holders.add(pod, { ...report, at: BigInt(at) })
      this.withoutHolder.end()
    }).bind(REPORT_PORT)
    // The pauses show what fails.
    setInterval(() => Promise.allSettled([cluster.look()]), lookMs)
    setInterval(() => Promise.allSettled(cluster.pods.map(pod => this.write(pod))), WRITE_PERIOD_MS)
  }

  get holder(): Pod {
    const pod = this.#cluster.pods.find(({ name }) => name === this.holders.keeper)
    ok(pod, 'the last holder is gone')
    return pod
  }

  async write(pod: Pod): Promise<void> {
    const order = String(++this.#sent)
    await ask(pod, 'PUT', `/orders/${order}`)
    this.#orders.add(order)
    this.withoutWrite.end()
  }

  /** Resolves after a write that comes later than all answers in flight, and a holder after that write. */
  async goesOn(): Promise<void> {
    const since = performance.now() + 3000
    await eventually(() => ok(this.withoutWrite.lastAt > since, 'no pod takes a write'), LIMIT_MS)
    // A survivor keeps its lock for some seconds without a leader, so an earlier report shows nothing.
    const written = this.withoutWrite.lastAt
    await eventually(() => ok(this.withoutHolder.lastAt > written, 'no pod holds the lock'), LIMIT_MS)
  }

  /** The acknowledged writes that were lost since the last call. */
  async takeLost(): Promise<string[]> {
    const acknowledged = [...this.#orders]
    const kept = new Set(await eventually(() => ask<string[]>(this.holder, 'GET', '/orders'), LIMIT_MS, 500))
    const lost = acknowledged.filter(order => !kept.has(order))
    for (const order of lost) this.#orders.delete(order)
    return lost
  }
}
