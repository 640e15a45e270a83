/**
 * The leader looks for another ensemble of its name, and reports it in `health()`. A lock may then have two holders.
 * - It asks a few of the discovered addresses to which it has no link. Most often there are none.
 * - It asks all of them, and more often, while the other side of a recovery may run.
 * - The pause runs on each member in every role, so no election restarts it.
 */

import type { MemberState } from '../../host/contracts/join-messages.ts'
import { committedList } from '../../host/members/member-changes.ts'
import { REDIAL_MS_MAX } from '../../model/timing.ts'
import type { MemberContext } from './context.ts'
import { isSameEnsemble } from './entries.ts'
import { type Found, PeerQuery, rotated, SAMPLE_SIZE } from './peer-query.ts'
import type { Recovery } from './recovery/recovery.ts'

const PAUSE_MS = 5000
/** Without a recovery, only one round of so many asks discovery. */
const ROUNDS = 3

export class OtherEnsembles {
  readonly #context: MemberContext
  readonly #recovery: Recovery | undefined
  #cancel: (() => void) | undefined
  #isDue = true
  #round = 0
  /** Where the other ensemble has last answered. */
  #foundAt: string | undefined

  /** @param recovery absent with a fixed list */
  constructor(context: MemberContext, recovery?: Recovery) {
    this.#context = context
    this.#recovery = recovery
  }

  start(): void {
    const { host, signal } = this.#context
    host.onChange(() => this.#check())
    signal.addEventListener('abort', () => this.#cancel?.())
    this.#check()
  }

  #pause(): void {
    const { options, signal } = this.#context
    if (signal.aborted) return
    this.#cancel = options.clock.schedule(PAUSE_MS, () => {
      this.#isDue = true
      this.#check()
    })
  }

  #check(): void {
    const { host, options, signal } = this.#context
    if (!this.#isDue || signal.aborted || host.core.leadership === undefined) return
    this.#isDue = false
    // A new leader may still lack links to its members, and would ask them all.
    const lacksLinks = host.links.all.length < host.core.status.list.members.length - 1
    this.#cancel = options.clock.schedule(lacksLinks ? REDIAL_MS_MAX : 0, () => {
      if (host.core.leadership === undefined) this.#isDue = true
      else void this.#search().then(() => this.#pause())
    })
  }

  async #search(): Promise<void> {
    const [{ host }, recovery] = [this.#context, this.#recovery]
    const linked = host.links.all.flatMap(({ address }) => address ?? [])
    if (!recovery?.mayHaveOtherSide && this.#round++ % ROUNDS !== 0) return
    const members = await (recovery?.mayHaveOtherSide ? recovery.query(linked) : this.#queryPeers(linked))
    // A member that the others have removed gets no link from them.
    for (const { list } of members) host.links.known.oldCopy.heard(list)
    this.#foundAt = members.find(member => this.#isOther(member))?.at
    if (this.#foundAt !== undefined) host.monitors.recentEvents.otherEnsemble(this.#foundAt)
  }

  async #queryPeers(linked: readonly string[]): Promise<readonly Found<MemberState>[]> {
    const { options, discover, self, signal } = this.#context
    const own = new Set([self.address, ...linked])
    const others = (await discover(signal)).addresses.filter(at => !own.has(at))
    if (others.length === 0) return []
    const plan = {
      seeks: (member: MemberState) => this.#isOther(member),
      mayAsk: (at: string) => !own.has(at),
      atOnce: others.filter(at => at === this.#foundAt),
      limit: SAMPLE_SIZE,
    }
    return (await new PeerQuery(this.#context, plan).of(rotated(others, options.random), signal)).members
  }

  #isOther({ serving, list }: MemberState): boolean {
    const { host } = this.#context
    return serving && (!isSameEnsemble(committedList(host), list) || host.links.known.oldCopy.isOfClone(list))
  }
}
