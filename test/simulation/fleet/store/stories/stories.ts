import type { Story } from '../store-run.js'
import { backups } from './backups.js'
import { crashes } from './crashes.js'
import { endedProcesses } from './ended-processes.js'
import { failingStore } from './failing-store.js'
import { falseReports } from './false-reports.js'
import { journal } from './journal.js'
import { proofs } from './proofs.js'
import { startsAndStops } from './starts-and-stops.js'
import { twoVoters } from './two-voters.js'
import { uploads } from './uploads.js'
import { znodeHistory } from './znode-history.js'

export const stories = [
  ...startsAndStops,
  ...twoVoters,
  ...crashes,
  ...failingStore,
  ...proofs,
  ...backups,
  ...uploads,
  ...znodeHistory,
  ...endedProcesses,
  ...falseReports,
  ...journal,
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
