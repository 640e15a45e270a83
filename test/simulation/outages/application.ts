/** An application in an outage: a client with default options. It writes, and has what an outage may cost it. */
import type { Client } from '../../../lib/client/client.ts'
import { type Lease, Lock } from '../../../lib/recipes/index.ts'
import type { Timeline } from '../../../lib/testing/virtual/timeline.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'

/** Every application that holds something watches this znode. */
export const WATCHED = '/watched'

export class Application {
  readonly name: string
  /** The member whose client it is. */
  readonly member: VirtualPeer
  readonly zk: Client<string>
  /** The errors of its calls and of its watch. */
  readonly failures: string[] = []
  /** When it made the latest write that has succeeded. */
  wroteAt = Number.NEGATIVE_INFINITY
  lease: Lease | undefined
  /** The last value of WATCHED. */
  watched: string | undefined
  readonly #time: Timeline

  constructor(name: string, member: VirtualPeer, zk: Client<string>, time: Timeline) {
    this.name = name
    this.member = member
    this.zk = zk
    this.#time = time
  }

  get lockPath(): string {
    return `/locks/${this.name}`
  }
  get ephemeralPath(): string {
    return `/ephemeral-${this.name}`
  }

  /** Takes a lock of its own, creates an ephemeral and sets a watch. */
  async hold(): Promise<void> {
    this.lease = await new Lock(this.zk, this.lockPath, { name: this.name }).acquire()
    await this.zk.create(this.ephemeralPath, '', { ephemeral: true })
    this.zk.data$(WATCHED).subscribe({
      next: state => {
        this.watched = state.exists ? state.value : undefined
      },
      error: error => this.failures.push(`${error}`),
    })
  }

  /** Makes one write. It never rejects. */
  async write(): Promise<void> {
    const madeAt = this.#time.now()
    try {
      await this.zk.set('/', `${this.name} at ${madeAt}`)
      this.wroteAt = Math.max(this.wroteAt, madeAt)
    } catch (error) {
      this.failures.push(`${error}`)
    }
  }

  /** Writes from now on, with this pause after each answer. */
  keepWriting(pauseMs: () => number): void {
    const next = (): void => {
      void this.write().then(() => this.#time.after(pauseMs(), next))
    }
    next()
  }
}
