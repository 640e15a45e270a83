/** How a simulated service is deployed. */
import type { PeerOptions } from '../../../../lib/host/options/peer-options.ts'
import type { HistoryKept } from '../../../../lib/storage/znode-history.ts'
import type { PlatformSetting } from '../platform.ts'
import type { Proof } from './virtual-store.ts'
import type { MakeWorkload } from './workloads.ts'

export interface Setting extends PlatformSetting {
  readonly proof: Proof
  readonly hasDisks: boolean
  /** The store takes writes in place, as a directory does. */
  readonly hasJournal?: boolean
  /** The store has a timeline, and takes a journal in rows, as PostgreSQL does. */
  readonly hasRows?: boolean
  /** False gives the instances `VIVARIUM_DURABLE=0`. @default true */
  readonly durable?: boolean
  /** The instances choose their addresses, and notice if one is gone. */
  readonly choosesAddress?: boolean
  /** On virtual time it is an option of the disks. */
  readonly historyKept?: HistoryKept
  /** The instances have `VIVARIUM_SASL`. With a workload, a client from outside takes part in it. */
  readonly hasClientPorts: boolean
  /** So many workers find the fleet in its store, take locks, and take part in the workload. */
  readonly storeClients?: number
  /** The machines get these as `VIVARIUM_SERVICE`, in turn. */
  readonly services?: readonly string[]
  /** The machines run on these nodes, in turn. A kubelet tells the peers, or else `VIVARIUM_NODE`. */
  readonly nodes?: readonly string[]
  /** The machines get these options, in turn. */
  readonly memberOptions?: readonly Partial<PeerOptions>[]
  readonly storeLeaseMs: number | undefined
  readonly sessionTimeoutMs?: number | undefined
  /** What each process does beside application.ts. */
  readonly workload?: MakeWorkload
  /** The mean time of a round trip to the store. */
  readonly storeMs: number
  /**
   * - `stops`: it has `stopOnSignal`, so the process exits if its client has ended.
   * - `exits`: the process also exits at once when a write fails, as at an unhandled rejection.
   * - `stays`: it catches every error, and closes its client at SIGTERM.
   */
  readonly program: 'stops' | 'exits' | 'stays'
}

export const USUAL: Omit<Setting, 'seed'> = {
  ...{ proof: 'locks', hasDisks: false, hasClientPorts: false, storeLeaseMs: undefined, program: 'stops' },
  ...{ addresses: 'own', freeAddressesAreSilent: true, networkMs: 1, diskMs: 2, storeMs: 20 },
}
