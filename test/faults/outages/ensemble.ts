/** The member processes of one row, with their network and their data on disk. */
import { execFileSync } from 'node:child_process'
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { PeerOptions } from '../../../lib/index.js'
import { builtFile } from '../../support/built.js'
import { until } from '../../support/until.js'
import type { Network } from '../crash/network.js'
import type { FaultRandom } from '../fault-random.js'
import { namespaces } from '../network/namespaces.js'
import { proxied } from '../network/proxy.js'
import { Member, WAIT_MS } from './member.js'

/** How the ensemble of a row differs from three voters with default options, whose applications write all the time. */
export interface Setup {
  /** @default 3 */
  readonly voters?: number
  readonly hasObserver?: boolean
  readonly isIdle?: boolean
  /** The links lead through the proxy, which can delay them. Not every kernel has netem. */
  readonly isProxied?: boolean
  /** Each member has a tmpfs of its own. */
  readonly hasSmallDisks?: boolean
  /** The members that run the last release. */
  readonly old?: readonly number[]
  readonly options?: Partial<PeerOptions>
  readonly sessionTimeoutMs?: number
}

export interface Setting {
  readonly thread: boolean
  readonly random: FaultRandom
  /** The URL of the last release's code. */
  readonly release: string | undefined
}

export class Ensemble {
  readonly members: Member[] = []
  readonly directory: string
  readonly network: Network
  /** The leader of each epoch in which a member has served. */
  readonly #leaders = new Map<number, number>()
  readonly #mounted: string[] = []
  #beat = 0

  private constructor(directory: string, network: Network) {
    this.directory = directory
    this.network = network
  }

  static async open(setup: Setup, setting: Setting): Promise<Ensemble> {
    const size = (setup.voters ?? 3) + (setup.hasObserver ? 1 : 0)
    const network = await (setup.isProxied ? proxied(size, setting.random) : namespaces(size))
    const ensemble = new Ensemble(await mkdtemp(join(tmpdir(), 'vivarium-outages-')), network)
    try {
      await ensemble.#start(setup, setting)
      return ensemble
    } catch (error) {
      await ensemble.close()
      throw error
    }
  }

  /** The number of elections that have led to a leader, the first one included. */
  get elections(): number {
    return this.#leaders.size
  }

  get leader(): Member {
    return this.members[this.#leaders.get(this.#epoch)! - 1]!
  }

  /** The voters come first. */
  get learners(): Member[] {
    return this.members.filter(member => member !== this.leader)
  }

  volumeOf(id: number): string {
    return join(this.directory, `${id}`)
  }

  /** Resolves when all members serve one leader, and all applications hold their locks and have seen a new write. */
  async whole(): Promise<void> {
    const { members } = this
    await until(
      () => `all members serve one leader: ${JSON.stringify(members.map(({ status }) => status))}`,
      () => members.every(({ status }) => status?.serving && status.epoch === this.#epoch),
      WAIT_MS,
    )
    await Promise.all(members.map(member => member.order('write')))
    await Promise.all(members.map(member => member.order('hold')))
    await this.watchedBy(members)
  }

  /** Resolves when the watches of these members' applications have shown a new write. */
  async watchedBy(members: readonly Member[]): Promise<void> {
    const beat = ++this.#beat
    await members[0]!.order('beat', beat)
    for (const member of members) {
      const hasSeen = async () => (await member.order('beats')).every(seen => seen === beat)
      await until(`the watches at member ${member.id} show a write`, hasSeen, WAIT_MS)
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.members.map(member => member.kill()))
    await this.network.close()
    for (const volume of this.#mounted) execFileSync('umount', [volume])
    await rm(this.directory, { recursive: true })
  }

  get #epoch(): number {
    return Math.max(...this.#leaders.keys())
  }

  async #start(setup: Setup, { thread, release }: Setting): Promise<void> {
    const { voters = 3, old = [], isIdle = false, sessionTimeoutMs } = setup
    const { network } = this
    const ids = network.addresses.map((_, index) => index + 1)
    const members = Object.fromEntries(
      ids.map(id => [
        id,
        { address: network.addresses[id - 1]!, role: id > voters ? 'observer' : 'participant' } as const,
      ]),
    )
    for (const volume of ids.map(id => this.volumeOf(id))) {
      await mkdir(volume)
      if (!setup.hasSmallDisks) continue
      execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64m', 'tmpfs', volume])
      this.#mounted.push(volume)
    }
    for (const id of ids) {
      const isOld = old.includes(id)
      const dataDir = join(this.volumeOf(id), 'data')
      const plan = {
        built: pathToFileURL(builtFile()).href,
        release: isOld ? release : undefined,
        // The last release is one bundled file, without the script of a thread.
        options: { id, members, dataDir, thread: thread && !isOld, ...setup.options },
        listen: network.listen(id),
        sessionTimeoutMs,
        isIdle,
      }
      this.members.push(
        new Member(plan, network.prefix(id), ({ leader, epoch, serving }) => {
          if (serving && leader !== undefined) this.#leaders.set(epoch, leader)
        }),
      )
    }
    await Promise.all(this.members.map(({ ready }) => ready))
    await this.whole()
  }
}
