/** Two statuses of a core that differ in every field. */
import type { PeerStatus } from '../../../lib/core/peer-status.ts'
import type { LinkId, PeerId } from '../../../lib/model/ids.ts'
import { ZERO, zxid } from '../../../lib/model/zxid.ts'

const [one, two] = [1 as PeerId, 2 as PeerId]

export const lookingStatus: PeerStatus = {
  peer: one,
  role: 'looking',
  phase: 'election',
  leader: undefined,
  epoch: 1,
  serving: false,
  confirming: false,
  readOnly: false,
  diverged: false,
  repairing: false,
  damagedVoters: [],
  abstainsAsCopy: false,
  isIneligible: false,
  handoverCause: undefined,
  unsyncedVoters: [],
  firstStartWait: undefined,
  listChangeWait: undefined,
  silentLinks: [],
  list: { version: ZERO, members: [] },
  appliedList: { version: ZERO, members: [] },
  logged: ZERO,
  committed: ZERO,
  applied: ZERO,
  commitPoint: ZERO,
  replaying: false,
}

export const otherStatus: PeerStatus = {
  peer: two,
  role: 'leading',
  phase: 'broadcast',
  leader: two,
  epoch: 2,
  serving: true,
  confirming: true,
  readOnly: true,
  diverged: true,
  repairing: true,
  damagedVoters: [two],
  abstainsAsCopy: true,
  isIneligible: true,
  handoverCause: 'low-disk',
  unsyncedVoters: [two],
  firstStartWait: { unheard: [two], holding: [], origins: [] },
  listChangeWait: { former: [one, two], missing: [two], possible: true },
  silentLinks: [1 as LinkId],
  list: { version: zxid(1, 1), members: [] },
  appliedList: { version: zxid(1, 1), members: [] },
  logged: zxid(1, 1),
  committed: zxid(1, 1),
  applied: zxid(1, 1),
  commitPoint: zxid(1, 1),
  replaying: true,
}
