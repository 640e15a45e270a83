/** A mixed ensemble with `join`, `autopilot` and a secret. Its numbers are those of machines, and no member ids. */
import { setTimeout } from 'node:timers/promises'
import { filter, firstValueFrom } from 'rxjs'
import type { PeerOptions } from '../../../lib/index.ts'
import { MixedEnsemble } from './mixed-ensemble.ts'
import type { Release } from './releases.ts'

const SECRET = 'the secret of both releases, long enough'
/** A machine that pauses must not end a graceful leave. */
const CLOSE_TIMEOUT_MS = 60_000
const REST_MS_MAX = 3000

export class MixedFleet extends MixedEnsemble {
  static readonly MACHINES = 9
  readonly #isInMemory: boolean
  #lastMachine = 0

  constructor(folder: string, ports: readonly number[], data: 'on disk' | 'in memory') {
    super(folder, ports)
    this.#isInMemory = data === 'in memory'
  }

  /** In this order, a rollout stays under one leader until its last step. */
  get leaderLast(): number[] {
    const leads = (machine: number) => Number(this.peer(machine).status.role === 'leading')
    return this.running.sort((one, other) => leads(one) - leads(other))
  }

  /** The first machine founds the ensemble, and leads it. Resolves when three vote. */
  async begin(releases: readonly Release[]): Promise<void> {
    for (const release of releases) await this.start(++this.#lastMachine, release)
    const lists = this.peer(1).memberList$
    await firstValueFrom(
      lists.pipe(
        filter(({ members }) => Object.values(members).filter(({ role }) => role !== 'observer').length === 3),
      ),
    )
  }

  /** A new machine serves before the old one stops. */
  async replace(machine: number, release: Release, how: 'close' | 'leave'): Promise<void> {
    await this.start(++this.#lastMachine, release)
    await this.stop(machine, how)
    await this.check()
  }

  /** All members share one thread. Without a limit, their writers would starve the rollout on a slow machine. */
  protected override rest(lastWriteMs: number): Promise<void> {
    return setTimeout(Math.min(REST_MS_MAX, 5 * lastWriteMs))
  }

  protected override optionsOf(machine: number, release: Release, port: number): Partial<PeerOptions> {
    return {
      transport: release.tcp({ port, secret: SECRET }),
      autopilot: { promoteAfterMs: 0 },
      closeTimeoutMs: CLOSE_TIMEOUT_MS,
      ...(this.running.length === 0 ? { bootstrap: 'single' } : {}),
      join: () => [machine, ...this.running].map(each => this.address(each)),
      ...(this.#isInMemory && { dataDir: ':memory:' }),
    }
  }
}
