/**
 * The accepted and the current epoch, and the voter sets of the current one: two small records in log/.
 * - One synced batch replaces both (Z3, D5). After a restart they must never be older than what Zab saved.
 * - The voters' record names its epoch, so a record that an earlier release left behind is ignored.
 */

import { hasCode, reasonIn, ZooKeeperError } from '../../../model/errors.ts'
import { isPeerId } from '../../../model/ids.ts'
import type { Voter, VoterSet } from '../../../model/members/ensemble-config.ts'
import { type Epochs, storedVoterSets, withVoterSets } from '../../../model/messages/log-summary.ts'
import { epochsError } from '../../log-validator.ts'
import { type Database, dataLost, type Operation } from '../leveldb/database.ts'
import { decodeWords, encodeWords, wordsLength } from '../leveldb/fixed-record.ts'
import { EPOCHS_KEY, VOTERS_KEY } from '../leveldb/keys.ts'

const VERSION = 1
const VOTERS_VERSION = 1
/** The third word of the epochs' record, written only if `origin` is set. */
const ORIGIN = 1

export function epochsRecords(epochs: Epochs): readonly Operation[] {
  const { accepted, current, origin } = epochs
  const voterSets = storedVoterSets(epochs)
  const words = [accepted, current, ...(origin ? [ORIGIN] : [])]
  const record: Operation = { type: 'put', key: EPOCHS_KEY, value: encodeWords(VERSION, words) }
  if (voterSets === undefined) return [record]
  const lists = voterSets.flatMap(each => [each.length, ...each.flatMap(wordsOf)])
  return [record, { type: 'put', key: VOTERS_KEY, value: encodeWords(VOTERS_VERSION, [current, ...lists]) }]
}

/** The epochs as saved, not compared with the durable watermark. */
export async function readEpochs(log: Database, what: string): Promise<Epochs> {
  const bytes = await log.get(EPOCHS_KEY)
  const count = bytes?.length === wordsLength(3) ? 3 : 2
  const [accepted, current, origin] = decodeWords(bytes, VERSION, count, what) as [number, number, number?]
  if (origin !== undefined && (origin !== ORIGIN || current !== 0))
    throw new ZooKeeperError('DATA_CORRUPT', `${what} has a third word ${origin}, with current ${current}`)
  const voterSets = await readVoterSets(log, current)
  const epochs: Epochs = origin === undefined ? { accepted, current } : { accepted, current, origin: true }
  return voterSets === undefined ? epochs : withVoterSets(epochs, voterSets)
}

/**
 * Reads the epochs and compares them with `marked`, those of the durable watermark. LevelDB can silently lose a put,
 * and a peer with an older epoch would vote twice.
 */
export async function loadEpochs(log: Database, marked: Epochs): Promise<Epochs> {
  const what = `${log.location}: the record of the epochs`
  try {
    const found = await readEpochs(log, what)
    const wrong = epochsError(found, marked)
    if (wrong === undefined) return found
    throw new ZooKeeperError('DATA_CORRUPT', `${what} ${wrong}`)
  } catch (error) {
    if (!hasCode(error, 'DATA_CORRUPT')) throw error
    throw dataLost(reasonIn(error), error)
  }
}

/** Undefined if there is no record, or one of another epoch. */
async function readVoterSets(log: Database, current: number): Promise<readonly VoterSet[] | undefined> {
  const bytes = await log.get(VOTERS_KEY)
  if (bytes === undefined) return undefined
  const what = `${log.location}: the record of the voters`
  const [epoch, ...words] = decodeWords(bytes, VOTERS_VERSION, Math.floor((bytes.length - wordsLength(0)) / 4), what)
  if (epoch !== current) return undefined
  const voterSets: VoterSet[] = []
  for (let at = 0; at < words.length;) {
    const end = at + 1 + 3 * words[at]!
    const voters: Voter[] = []
    for (at++; at < end; at += 3) voters.push(voterOf(words.slice(at, at + 3), what))
    voterSets.push(voters)
  }
  return voterSets
}

/** The third word is the group plus one, or 0 for no group. */
function wordsOf({ id, weight = 1, group }: Voter): readonly number[] {
  return [id, weight, group === undefined ? 0 : group + 1]
}

function voterOf([id, weight, group]: readonly number[], what: string): Voter {
  if (!isPeerId(id) || weight === undefined || group === undefined)
    throw new ZooKeeperError('DATA_CORRUPT', `${what} names the voter ${id}`)
  return { id, weight, ...(group === 0 ? {} : { group: group - 1 }) }
}
