/**
 * How votes move between disks and memory in a fleet with a store (A47, A48).
 *
 * - While all voters have disks, no answer waits for the store, so it may lack acknowledged writes.
 * - A vote moves to memory only after the store has the tree. The last disk keeps its vote until the store has every
 *   write that was acknowledged without it.
 * - A member that stops cannot wait for a slow upload, so the votes then move among the disks.
 * - Votes return to disks if all voters then have one.
 */
import { changedMembers } from '../../model/members/changed-members.ts'
import { type Member, votersOf } from '../../model/members/ensemble-config.ts'
import type { DynamicConfig, MemberChange } from '../../model/members/member-list.ts'
import { earlier, sameZxid, type Zxid } from '../../model/zxid.ts'
import type { Clock } from '../../platform/clock.ts'
import type { StoreStatus } from '../contracts/store-status.ts'
import { type EnsembleHealth, hasDisk, named, without } from './voter-safety.ts'
import { keepsNodes, keepsZones, stayCost, withMore } from './voter-selection.ts'

/** A member that stops waits for longer, unless its program has lowered `closeTimeoutMs`. */
const SLOW_UPLOAD_MS = 2000

interface Upload {
  readonly version: Zxid
  readonly beganAt: number
  readonly ending: AbortController
  isStored: boolean
}

/** @param why as `StoreStatus.lacksTree` has it */
export function noVoteInMemory(why: string): string {
  return `no vote moves from a disk to memory until the store has the whole tree: ${why}`
}

/** A move is never worse for the zones, the nodes, the services or the permanent members, so no rule takes it back. */
export function preferDisks(ensemble: EnsembleHealth) {
  const inMemory = ensemble.voters.filter(voter => !hasDisk(voter))
  if (!ensemble.breaksTies || inMemory.length === 0 || !ensemble.voters.every(ensemble.isUp)) return undefined
  const disks = ensemble.ready.filter(standby => hasDisk(standby) && ensemble.isReliable(standby))
  let { voters } = ensemble
  for (const former of inMemory) {
    const fits = (standby: Member) =>
      standby.service === former.service &&
      stayCost(standby) <= stayCost(former) &&
      keepsZones(voters, standby, former) &&
      keepsNodes(voters, standby, former)
    const able = without(disks, voters).filter(fits)
    if (able.length === 0) return undefined
    voters = withMore(ensemble, without(voters, [former]), able, 1)
  }
  // Temporary disks must not acknowledge writes by themselves while the permanent members may return.
  if (ensemble.sparePermanent >= 0 && !ensemble.hasPermanentQuorum(voters)) return undefined
  return { voters, why: `writes wait for the store only because of ${named('voter', inMemory)}` }
}

/**
 * The disks acknowledge writes until the first voter in memory is listed. So one change never takes the votes of all
 * disks: the leader keeps its own until the next change, which waits for those writes.
 */
export function keepingOneDisk(ensemble: EnsembleHealth, next: readonly Member[]): readonly Member[] {
  if (!ensemble.breaksTies || !ensemble.voters.every(hasDisk) || next.some(hasDisk)) return next
  return [...ensemble.voters.filter(({ id }) => id === ensemble.leader), ...next.slice(0, Math.max(1, next.length - 1))]
}

/** The upload that precedes a change of the voters. It serves one leadership. */
export class UploadBeforeChange {
  readonly #store: Pick<StoreStatus, 'whenStored' | 'lacksTree'>
  readonly #clock: Pick<Clock, 'now'>
  readonly #stored: () => void
  #upload: Upload | undefined

  /** @param stored is called when a change need not wait any longer */
  constructor(store: Pick<StoreStatus, 'whenStored' | 'lacksTree'>, clock: Pick<Clock, 'now'>, stored: () => void) {
    this.#store = store
    this.#clock = clock
    this.#stored = stored
  }

  get isSlow(): boolean {
    return this.#upload?.isStored === false && this.#clock.now() - this.#upload.beganAt >= SLOW_UPLOAD_MS
  }

  /**
   * Whether the change may be submitted. If it must wait, the upload begins.
   * Call it at each decision, so that no upload counts for a later one.
   */
  allows(change: MemberChange | undefined, list: DynamicConfig, applied: Zxid): boolean {
    const needed = change && this.#neededBy(change, list, applied)
    if (needed === undefined || !sameZxid(this.#upload?.version ?? list.version, list.version)) this.end()
    if (needed === undefined) return true
    if (this.#upload === undefined) this.#begin(needed, list.version)
    return this.#upload!.isStored
  }

  end(): void {
    this.#upload?.ending.abort()
    this.#upload = undefined
  }

  #neededBy(change: MemberChange, list: DynamicConfig, applied: Zxid): Zxid | undefined {
    const [before, after] = [votingAmong(list.members), votingAmong(changedMembers(list.members, change))]
    const inMemory = (voters: readonly Member[]) => voters.filter(voter => !hasDisk(voter)).length
    if (!before.some(hasDisk)) return undefined
    if (inMemory(after) > inMemory(before)) return applied
    // A disk that departs while the store fails must not take the quorum with it.
    return after.some(hasDisk) || this.#store.lacksTree !== undefined ? undefined : earlier(list.version, applied)
  }

  #begin(needed: Zxid, version: Zxid): void {
    const upload = { version, beganAt: this.#clock.now(), ending: new AbortController(), isStored: false }
    this.#upload = upload
    void this.#store.whenStored(needed, upload.ending.signal).then(isStored => {
      if (this.#upload !== upload) return
      upload.isStored = isStored
      if (isStored) this.#stored()
      else this.end()
    })
  }
}

function votingAmong(members: readonly Member[]): Member[] {
  const voters = votersOf({ members })
  return members.filter(({ id }) => voters.has(id))
}
