import { backups } from './backups.js'
import { crashes } from './crashes.js'
import { proofs } from './proofs.js'
import { startsAndStops } from './starts-and-stops.js'
import { storeTroubles } from './store-troubles.js'
import { twoVoters } from './two-voters.js'

export const stories = [...startsAndStops, ...twoVoters, ...crashes, ...storeTroubles, ...proofs, ...backups]
