/**
 * Decides when a new ensemble may replace that of a record: no voter can act any more, and no lease can last.
 * - The caller reads the record, calls `prove`, asks the survivors, calls `wait`, and writes by compare-and-set.
 * - Each wait begins again when the record changes.
 */
import { blockingCause, type HealthCause } from '../../model/health-causes.js'
import type { Member } from '../../model/members/ensemble-config.js'
import { within } from '../../platform/waits.js'
import { hasNoMember } from '../join/former-members.js'
import { named } from '../join/initial-voters.js'
import type { Requester } from '../join/peer-query.js'
import { entriesIn } from '../links/known-members.js'
import { hostOf } from '../links/link-errors.js'
import type { FleetStore } from './fleet-store.js'
import { type FleetRecord, partsOf } from './record.js'

/** By incarnation. `silent`: the platform does not know the process, and its address does not answer. */
export type Proofs = ReadonlyMap<string, 'ended' | 'silent' | 'unproven'>

/** Longer than a round trip. Silence alone proves nothing, so a late answer only costs time. */
const ASK_MS = 1000

export class EndedVoters {
  readonly #context: Requester & { readonly store: FleetStore }
  #since: { readonly generation: number; readonly at: number } | undefined

  constructor(context: Requester & { readonly store: FleetStore }) {
    this.#context = context
  }

  async prove(record: FleetRecord, signal: AbortSignal): Promise<Proofs> {
    const entries = new Map(entriesIn(record.list).map(entry => [entry.incarnation, entry]))
    const proofs = (record.end?.by === undefined ? record.processes : []).map(async ({ incarnation, process }) => {
      return [incarnation, await this.#proofOf(process, entries.get(incarnation), signal)] as const
    })
    return new Map(await Promise.all(proofs))
  }

  /** Whether the ensemble or any voter may have ended. It asks only about the voters. */
  async mayLackVoter(record: FleetRecord, signal: AbortSignal): Promise<boolean> {
    const processes = record.processes.filter(({ incarnation }) => record.voters.includes(incarnation))
    const proofs = await this.prove({ ...record, processes }, signal)
    return record.end !== undefined || [...proofs.values()].some(proof => proof !== 'unproven')
  }

  /** The addresses of the voters that may still act. */
  running(record: FleetRecord, proofs: Proofs, survivors: ReadonlySet<string>): readonly string[] {
    if (record.end !== undefined) return []
    const mayAct = (voter: string) => (proofs.get(voter) ?? 'unproven') === 'unproven' && leaseOf(record, voter) === 0
    const voters = record.voters.filter(voter => !survivors.has(voter) && mayAct(voter))
    if (voters.length > 0) this.#since = undefined
    return voters.map(voter => entriesIn(record.list).find(each => each.incarnation === voter)?.address ?? voter)
  }

  /**
   * Why the new ensemble must still wait, when no voter is `running`.
   * @param survivors they go on with their sessions
   */
  wait(record: FleetRecord, proofs: Proofs, survivors: ReadonlySet<string>): HealthCause | undefined {
    const now = this.#context.options.clock.now()
    if (this.#since?.generation !== record.generation) this.#since = { generation: record.generation, at: now }
    const [ms, why] = this.#waits(record, proofs, survivors).reduce((one, other) => (other[0] > one[0] ? other : one))
    if (now >= this.#since.at + ms) return undefined
    return blockingCause('store-waits', `the fleet has no quorum, and goes on within ${Math.ceil(ms / 1000)} s: ${why}`)
  }

  #waits(record: FleetRecord, proofs: Proofs, survivors: ReadonlySet<string>): [ms: number, why: string][] {
    const { end, sessionMs, voters, list } = record
    const unaccounted = [...proofs].filter(([member, proof]) => proof !== 'ended' && !survivors.has(member))
    if (end !== undefined) {
      const ms = unaccounted.length > 0 ? sessionMs : end.sessionMs
      return [[survivors.size > 0 ? 0 : ms, 'clients may still hold leases']]
    }
    const lost = entriesIn(list).filter(({ incarnation }) => !survivors.has(incarnation!))
    const leases = unaccounted.map(([member]) => (voters.includes(member) ? leaseOf(record, member) : 0))
    const hasClients = lost.some(each => (each.clientAddress ?? each.secureClientAddress) !== undefined)
    const onDisks = lost.filter(each => !each.volatile && voters.includes(each.incarnation!))
    const { replaceAfterMs = 0 } = this.#context.options.autopilot ?? {}
    return [
      [hasClients ? sessionMs : 0, 'clients of the client port may still hold leases'],
      [
        leases.length > 0 ? Math.max(...leases) + sessionMs : 0,
        'an instance that does not answer may still hold leases',
      ],
      [onDisks.length > 0 ? replaceAfterMs : 0, `${named(onDisks.map(each => each.address))} may return with a disk`],
    ]
  }

  async #proofOf(process: string, entry: Member | undefined, signal: AbortSignal) {
    const { store, options, sendRequest } = this.#context
    const state = await store.stateOf(partsOf(process).id, signal)
    if (state === 'ended' || state === 'running') return state === 'ended' ? state : 'unproven'
    if (entry === undefined) return state === 'missing' ? 'ended' : 'unproven'
    const answer = await within(options.clock, ASK_MS, signal, ask =>
      sendRequest(entry.address, { kind: 'query' }, ask),
    )
    // The first voter of an ensemble answers as a joining peer until it opens.
    const isFirstVoter = answer.kind === 'joining' && answer.self.incarnation === entry.incarnation
    const isVacant = hasNoMember(answer) && !isFirstVoter && !isLocal(entry.address)
    if (isVacant && (entry.volatile || state === 'missing')) return 'ended'
    const isThere = isFirstVoter || (answer.kind === 'member' && answer.copy?.incarnation === entry.incarnation)
    return state === 'missing' && !isThere ? 'silent' : 'unproven'
  }
}

function leaseOf({ processes }: FleetRecord, voter: string): number {
  return partsOf(processes.find(({ incarnation }) => incarnation === voter)?.process ?? '').leaseMs
}

/** The same address leads elsewhere on another host. */
function isLocal(address: string): boolean {
  return address.startsWith('ipc:') || /^(?:localhost$|127\.|::1$|::ffff:7f)/.test(hostOf(address) ?? '')
}
