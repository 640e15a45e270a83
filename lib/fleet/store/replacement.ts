/**
 * When a new ensemble may replace that of a record: no voter can act any more, and no lease can last.
 * These are pure functions. ended-voters.ts gathers their facts, and docs/internals/store.md says why they are safe.
 */

import { entriesIn } from '../../host/links/known-members.ts'
import type { EndEvidence } from '../../host/process-end.ts'
import { blockingCause, type HealthCause } from '../../model/health-causes.ts'
import { SIGN_OF_LIFE_MS } from '../../model/timing.ts'
import { named } from '../join/initial-voters.ts'
import { type FleetRecord, haveAllWaited, listsClientPort, partsOf, processIn } from './record.ts'

export interface ProcessReport {
  readonly end: EndEvidence
  /** The platform says that the process runs. */
  readonly runs: boolean
  /** The node that has last reported so. A lost node reports nothing more. */
  readonly node?: string | undefined
}

/** By incarnation. They hold for the record that was read before them. */
export type Proofs = ReadonlyMap<string, ProcessReport>

export interface ReplacementFacts {
  readonly record: FleetRecord
  readonly proofs: Proofs
  /** The members that have answered after the proofs, and can elect no leader. They go on with their sessions. */
  readonly survivors: ReadonlySet<string>
}

export type Replacement =
  /** These voters may still act, however long the record stays unchanged. */
  | {
      readonly kind: 'unproven'
      readonly addresses: readonly string[]
      readonly runs: boolean
      readonly nodes?: readonly string[]
    }
  | {
      readonly kind: 'after-wait'
      /** The voters whose end only the wait proves. */
      readonly addresses: readonly string[]
      /** A leader may serve for this long. */
      readonly leaseMs: number
      /** The wait from then on. */
      readonly ms: number
      readonly why: string
    }

/**
 * - `writes`: this peer has lately seen a leader write the record or a backup.
 * - `runs`: the platform keeps saying that a voter runs.
 * - `maybe`: it is too early to tell.
 */
export type SignOfLife = 'writes' | 'runs' | 'maybe'

/** @param replaceAfterMs the time for a voter with a disk to return */
export function replacementOf(facts: ReplacementFacts, replaceAfterMs: number): Replacement {
  const { record, proofs, survivors } = facts
  const addressOf = (voter: string) => entriesIn(record.list).find(each => each.incarnation === voter)?.address ?? voter
  const absent = record.end === undefined ? record.voters.filter(voter => !survivors.has(voter)) : []
  const mayAct = absent.filter(voter => proofs.get(voter)?.end !== 'proof')
  const unproven = mayAct.filter(voter => proofs.get(voter)?.end !== 'proof-after-wait')
  if (unproven.length > 0) {
    const runs = unproven.some(each => proofs.get(each)?.runs)
    const nodes = [...new Set(unproven.flatMap(each => proofs.get(each)?.node ?? []))].sort()
    return { kind: 'unproven', addresses: unproven.map(addressOf), runs, ...(nodes.length > 0 && { nodes }) }
  }
  const leaseMs = Math.max(0, ...mayAct.map(voter => partsOf(processIn(record, voter)!).leaseMs))
  const [ms, why] = waitsOf(facts, replaceAfterMs).reduce((one, other) => (other[0] > one[0] ? other : one))
  return { kind: 'after-wait', addresses: mayAct.map(addressOf), leaseMs, ms, why }
}

function waitsOf({ record, proofs, survivors }: ReplacementFacts, replaceAfterMs: number): [ms: number, why: string][] {
  const { end, sessionMs, voters, list, sessions = [] } = record
  const mayRun = [...proofs].some(([member, report]) => report.end !== 'proof' && !survivors.has(member))
  if (end !== undefined) {
    const ms = mayRun ? sessionMs : end.sessionMs
    return [[survivors.size > 0 ? 0 : ms, 'clients may still hold leases']]
  }
  const entries = entriesIn(list)
  // A record of release 0.4 has only the addresses.
  const hasClientPort = record.hasClientPort || (!haveAllWaited(record) && entries.some(listsClientPort))
  const lost = entries.filter(({ incarnation }) => voters.includes(incarnation!) && !survivors.has(incarnation!))
  const onDisks = lost.filter(each => !each.volatile).map(each => each.address)
  return [
    [
      hasClientPort ? sessionMs : 0,
      'child processes or clients of the client port may still hold leases, even of a former member',
    ],
    [Math.max(0, ...sessions.map(each => each.timeoutMs)), 'a client that is no member may still hold leases'],
    [mayRun ? sessionMs : 0, 'an instance that does not answer may still hold leases'],
    [onDisks.length > 0 ? replaceAfterMs : 0, `${named(onDisks)} may return with a disk`],
  ]
}

const ONLY_IF_OFF = 'Delete it only if the machine is off, or a lock can get two holders'

const IF_NODE_IS_LOST =
  `If such a node is down, start it again, or delete it (kubectl delete node). ${ONLY_IF_OFF}. ` +
  "If it is up, check the network and VIVARIUM_ADDRESS. Delete a voter's pod, without --force, if its process hangs " +
  'or has ended unreported, as under a supervisor in the container'

const IF_IT_HANGS =
  'Check the network and the firewall. If the instances have several networks, set VIVARIUM_ADDRESS on each to a ' +
  'subnet that all share. If that process hangs, end it'

const IF_NODE_HANGS = `If its node is lost for good, delete the node, or the pod by force. ${ONLY_IF_OFF}`

const UNTIL_OFFER =
  'Wait for them, and check the network. ' +
  `If the store shows no sign of life for ${SIGN_OF_LIFE_MS / 1000} s, this message says how to go on without them`

/**
 * What a peer that waits tells the operator. It calls the fleet down only with a proof.
 * @param offer how to go on with a token, which is left out while the store shows life
 * @param hasNodes the platform has nodes, although it may not have named them
 */
export function waitingFor(
  replacement: Replacement,
  life: SignOfLife | undefined,
  offer: string,
  hasNodes = false,
): HealthCause {
  const unreached = `this instance does not reach the voters at ${named(replacement.addresses)}`
  if (life === 'writes')
    return blockingCause('fleet-unreachable', `the store shows that the fleet runs, but ${unreached}`)
  if (replacement.kind === 'unproven' && replacement.nodes !== undefined) {
    const { nodes } = replacement
    const subject = nodes.length === 1 ? `node ${nodes[0]} has` : `nodes ${nodes.join(', ')} have`
    const message = `${unreached}, and their ${subject} not reported their end`
    return life === 'runs'
      ? blockingCause('fleet-unreachable', message, IF_NODE_IS_LOST)
      : blockingCause('store-waits', message, 'Wait for them, and check the node and the network')
  }
  if (life === 'runs') {
    const next = hasNodes ? `${IF_IT_HANGS}. ${IF_NODE_HANGS}` : IF_IT_HANGS
    return blockingCause('fleet-unreachable', `${unreached}, although the platform says that one runs`, next)
  }
  if (replacement.kind === 'unproven') {
    const next = life === 'maybe' ? UNTIL_OFFER : offer
    return blockingCause(
      'store-waits',
      `the store has no proof that the voters at ${named(replacement.addresses)} have ended, and they do not answer`,
      next,
    )
  }
  const { addresses, leaseMs, ms, why } = replacement
  const goesOn = `goes on within ${Math.ceil((leaseMs + ms) / 1000)} s of the start of this wait`
  if (addresses.length === 0) return blockingCause('store-waits', `the fleet has no quorum, and ${goesOn}: ${why}`)
  const message = `${unreached}. Unless they write to the store, it ${goesOn}: ${why}`
  return blockingCause('store-waits', message, 'Wait. If they run, check the network')
}
