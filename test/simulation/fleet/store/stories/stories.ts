import { exits } from '../exits/amid-writes.ts'
import type { Story } from '../store-run.ts'
import { backups } from './backups.ts'
import { crashes } from './crashes.ts'
import { journalRows } from './database/journal-rows.ts'
import { replicaWaits } from './database/replica-waits.ts'
import { endedProcesses } from './ended-processes.ts'
import { failingStore } from './failing-store.ts'
import { falseReports } from './false-reports.ts'
import { journal } from './journal.ts'
import { proofs } from './proofs.ts'
import { startsAndStops } from './starts-and-stops.ts'
import { twoVoters } from './two-voters.ts'
import { uploads } from './uploads.ts'
import { znodeHistory } from './znode-history.ts'

export const stories = [
  ...startsAndStops,
  ...twoVoters,
  ...crashes,
  ...failingStore,
  ...proofs,
  ...backups,
  ...uploads,
  ...znodeHistory,
  ...exits,
  ...endedProcesses,
  ...falseReports,
  ...journal,
  ...journalRows,
  ...replicaWaits,
]

/** Variants of other stories, and those with many members or minutes. They run in the lane `long`. */
const LONG = [
  /the history of members with disks|a long history/,
  /10 GB a month|slow upload of a base/,
  /and 1 instances with disks|a rollout of 3|moves to a store|stop of all 5/,
  /of two voters with disks|voters of 5 instances|disks that do not return|after a crash of all 2/,
  /the store is (slow|refusing)|was damaged is no first start/,
  /the proof "(kubelet|none)"|during a short partition|reaches only the store|for its former process/,
  /a holder that is cut off/,
]

export const isLong = ({ name }: Story) => LONG.some(pattern => pattern.test(name))
