/** The test of one rule: a short story of real peers, and the mutant that it must catch. */
import type { PeerStatus } from '../../../lib/core/peer-status.ts'
import { decodeRecord, encodeRecord, type FleetRecord } from '../../../lib/fleet/store/record.ts'
import type { Member } from '../../../lib/model/members/ensemble-config.ts'
import { bootstrapIdField } from '../../../lib/model/members/lineage.ts'
import type { DynamicConfig } from '../../../lib/model/members/member-list.ts'
import { storeKeysOf } from '../../../lib/platform/auth/store-keys.ts'
import { decrypt, encrypt } from '../../../lib/store/object-cipher.ts'
import { type Instance, SECRET } from '../fleet/store/instance.ts'
import type { Setting } from '../fleet/store/setting.ts'
import type { StoredFleet } from '../fleet/store/stored-fleet.ts'
import { isRecordWrite, RECORD } from '../fleet/store/virtual-store.ts'
import type { SourceChange } from './source-mutant.ts'

export interface RuleTest {
  /** Tells the tests of one rule apart. */
  readonly when?: string
  /** So many serve when the story begins. Their applications are idle. */
  readonly instances: number
  readonly setting?: Partial<Setting>
  readonly mutant: readonly [SourceChange, ...SourceChange[]]
  play(fleet: StoredFleet, run: RuleRun): Promise<void>
}

export type RuleTests = Readonly<Record<string, readonly [RuleTest, ...RuleTest[]]>>

/** The row of the checks of the rule itself. A mutant that fails any other check has not been caught. */
export const RULE = 'the rule'
export const SET_UP = 'the set-up'

const KEYS = storeKeysOf([SECRET])

/** What a story needs beside its fleet: the record in clear text, and its two kinds of checks. */
export class RuleRun {
  /** Called when the run ends, however it ends. */
  readonly undos: (() => void)[]
  readonly #fleet: StoredFleet

  constructor(fleet: StoredFleet, undos: (() => void)[]) {
    this.#fleet = fleet
    this.undos = undos
  }

  get record(): FleetRecord {
    const object = decrypt(RECORD, this.#fleet.store.objects.get(RECORD)!.data, KEYS, [])
    if (object.kind !== 'intact') throw new Error(`the record is ${object.kind}`)
    return decodeRecord(object.data)!
  }

  /** Writes the record, as a member would that the story leaves out. */
  write(fields: Partial<FleetRecord>): void {
    const record = { ...this.record, ...fields, generation: this.record.generation + 1 }
    const data = encrypt(RECORD, encodeRecord(record), KEYS)
    this.#fleet.store.objects.set(RECORD, { data, version: `generation ${record.generation}` })
  }

  /** Each write of the record takes effect late, so that a member which does not wait for it is seen. */
  delayWrites(): void {
    this.#fleet.failStore(call => (isRecordWrite(call) ? { effectMs: 1000, answerMs: 1010 } : undefined))
  }

  /** Waits for a step of the set-up. */
  until(what: string, happens: () => boolean): Promise<void> {
    return this.#fleet.until(SET_UP, () => !happens() && `expected that ${what}`)
  }

  /** The rule is broken if this happens within that time. */
  never(what: string, happens: () => boolean, forMs = 5000): Promise<void> {
    return this.#fleet.never(RULE, () => happens() && what, forMs)
  }

  /** Cuts the leader off as soon as it has proposed such a list, so that it cannot commit it. */
  async cutOffAtList(leader: Instance, matches: (list: DynamicConfig) => boolean): Promise<void> {
    let isCutOff = false
    leader.machine.host!.onChange(() => {
      if (isCutOff || !matches(statusOf(leader).list)) return
      isCutOff = true
      this.#fleet.cutOff(leader)
    })
    await this.until('the leader proposes the list', () => isCutOff)
    this.#fleet.check(SET_UP, matches(statusOf(leader).appliedList) && 'the list is committed')
  }
}

export function statusOf({ machine }: Instance): PeerStatus {
  return machine.host!.core.status
}

export function entryOf(instance: Instance): Member & { readonly incarnation: string } {
  const { list, peer } = statusOf(instance)
  const entry = list.members.find(({ id }) => id === peer)!
  return { ...entry, incarnation: entry.incarnation! }
}

export function ofAnotherFleet(list: DynamicConfig): DynamicConfig {
  return { ...list, ...bootstrapIdField('0123456789abcdef') }
}
