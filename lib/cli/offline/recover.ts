/**
 * Bootstraps a new ensemble from one directory after the loss of a majority. Txns that only the others had are lost.
 * - The operator names the last transaction to keep. It must be the last intact one here.
 * - The new ensemble's name was never used for this data, so members of the old one are refused (ENSEMBLE_MISMATCH).
 * - The replaced data is kept, and a record of the recovery stays in the directory.
 * - The result has a new incarnation. It is the origin of its ensemble, so empty members count beside it (Z29).
 */
import { readdir } from 'node:fs/promises'
import path from 'node:path'
import { ZooKeeperError } from '../../model/errors.ts'
import { successorEpoch } from '../../model/fence.ts'
import type { Epochs } from '../../model/messages/log-summary.ts'
import { RELEASE } from '../../model/release.ts'
import { formatZxid, sameZxid, ZERO, type Zxid, zxid, zxidFromBigint } from '../../model/zxid.ts'
import { decodeIdentity } from '../../storage/level/directory/identity.ts'
import { locateData, RECOVERING } from '../../storage/level/directory/own-directory.ts'
import { LevelStorage } from '../../storage/level/level-storage.ts'
import type { OfflineDirectory } from '../../storage/level/offline/offline-directory.ts'
import {
  BACKUP_PREFIX,
  RECORDS,
  Replacement,
  type ReplacementPlan,
  unusedBackupName,
} from '../../storage/level/offline/replacement.ts'
import type { StorageIdentity } from '../../storage/storage.ts'
import { refuse } from '../command.ts'
import { type DataSet, type Examination, examine } from './examination.ts'
import type { Examiner } from './examiner.ts'
import { report, takeOffline } from './fsck.ts'
import { build, finish } from './rebuild-directory.ts'

interface RecoverOptions {
  /** As fsck prints it, after "last intact". @example '0x20000000c' */
  readonly acceptLossAfter: string
  /** The name of the new ensemble. */
  readonly ensemble: string
  /** False for a dry run. */
  readonly yes: boolean
}

/**
 * Reports what it does, or with `yes: false` what it would do.
 *
 * @example
 * const options = { acceptLossAfter: '0x20000000c', ensemble: 'shop-2', yes: true }
 * for await (const line of recover('./data/1', options)) console.log(line)
 * @param examiner as in fsck
 * Rejects with BAD_ARGUMENTS (the options do not fit the data), DATA_DIR_LOCKED, DATA_CORRUPT, DATA_TOO_NEW or
 * STORAGE_FAILED. Then either nothing has changed, or the same command resumes the recovery.
 */
export async function* recover(
  directory: string,
  options: RecoverOptions,
  examiner?: Examiner,
): AsyncGenerator<string> {
  const accepted = parseZxid(options.acceptLossAfter)
  await requireDataDirectory(directory)
  const taken = await takeOffline(directory, 'vivarium recover', options.yes)
  try {
    const begun = await Replacement.find(taken.location)
    if (begun?.swapBegun) return yield* resume(taken, begun.plan, options)
    const identity = await identityOf(taken)
    if (begun?.plan.incarnation === identity.incarnation) {
      // The new data is in place. Only the recovery's working folder is left to remove.
      await (await Replacement.begin(taken.location, true)).abandon()
      return yield `this recovery was already complete: ${describe(begun.plan)}`
    }
    await requireNewName(taken, identity, options.ensemble)
    const examination = await examine(taken, examiner)
    const set = chooseSet(examination, accepted)
    const from = `${formatZxid(accepted)}, of ${set.lastIntact!.from === 'checkpoint' ? set.tree.join('/') : 'an empty tree'} and ${set.log.join('/')}`
    yield `peer ${identity.peer} of the ensemble ${JSON.stringify(identity.ensemble)}: everything up to ${from}, begins the ensemble ${JSON.stringify(options.ensemble)}`
    yield `transactions acknowledged after ${formatZxid(accepted)} are given up, and so is the ensemble ${JSON.stringify(identity.ensemble)}`
    yield 'stop its other members first: if they still run, a lock has two holders'
    if (!options.yes) return yield 'nothing has been changed: --yes performs the recovery'
    yield* replace(taken, examination, identity, set, options)
  } finally {
    await taken.release()
  }
}

async function* resume(
  taken: OfflineDirectory,
  plan: ReplacementPlan,
  { acceptLossAfter, ensemble, yes }: RecoverOptions,
): AsyncGenerator<string> {
  if (plan.ensemble !== ensemble || !sameZxid(parseZxid(plan.acceptLossAfter), parseZxid(acceptLossAfter))) {
    const why = `a recovery was begun with --accept-loss-after ${plan.acceptLossAfter} --ensemble ${plan.ensemble}: finish it first`
    refuse(why)
  }
  yield 'an earlier recovery is unfinished'
  if (!yes) return yield 'nothing has been changed: --yes resumes the recovery'
  await (await Replacement.begin(taken.location, false)).carryOut(plan)
  yield `done: ${describe(plan)}`
}

async function* replace(
  taken: OfflineDirectory,
  examination: Examination,
  identity: StorageIdentity,
  set: DataSet,
  options: RecoverOptions,
): AsyncGenerator<string> {
  const replacement = await Replacement.begin(taken.location, true)
  let ready = false
  try {
    const { peer } = identity
    const make = () => new LevelStorage({ dataDir: replacement.newDirectory, ensemble: options.ensemble, peer })
    const { incarnation } = await build(make(), taken, set, epochsOf(examination, set))
    await finish(make(), set.lastIntact!.zxid)
    const at = new Date().toISOString()
    const backup = await unusedBackupName(taken.location, at.replace(/[-:]|\.\d+/g, ''))
    const common = {
      ensemble: options.ensemble,
      incarnation,
      acceptLossAfter: formatZxid(set.lastIntact!.zxid),
      backup,
    }
    const plan = { ...common, record: recordOf(at, identity, common, examination) }
    await replacement.ready(plan)
    ready = true
    await replacement.carryOut(plan)
    yield `done: ${describe(plan)}`
  } finally {
    if (!ready) await replacement.abandon()
  }
}

/** Checked first, since taking the lock would create its file in any directory. */
async function requireDataDirectory(directory: string): Promise<void> {
  const names = await locateData(directory)
    .then(place => readdir(place))
    .catch(error => (['ENOENT', 'ENOTDIR'].includes(error.code) ? ([] as string[]) : Promise.reject(error)))
  if (names.includes('identity') || names.includes(RECOVERING)) return
  refuse(`${directory} is not the data directory of a peer: it has no identity file`)
}

async function identityOf(taken: OfflineDirectory): Promise<StorageIdentity> {
  const bytes = await taken.read('identity')
  if (bytes !== undefined) return decodeIdentity(bytes, path.join(taken.location, 'identity'))
  const why = `a recovery was begun in ${taken.location}, and its plan is missing; the previous data is in ${BACKUP_PREFIX}…`
  throw new ZooKeeperError('DATA_CORRUPT', why)
}

/** During a repair there are two data sets: the received one and the damaged one. The accepted zxid selects one. */
function chooseSet({ data, damaged }: Examination, accepted: Zxid): DataSet {
  const sets = damaged === undefined ? [data] : [data, damaged.data]
  for (const part of sets.flatMap(({ examinedLog, examinedTree }) => [examinedLog, examinedTree])) {
    if ('unreadable' in part || part.faults.tooNew === undefined) continue
    throw new ZooKeeperError('DATA_TOO_NEW', `${part.faults.tooNew}; start the release that wrote it`)
  }
  const useful = sets.filter(({ lastIntact }) => lastIntact !== undefined && !sameZxid(lastIntact.zxid, ZERO))
  if (useful.length === 0)
    throw new ZooKeeperError('DATA_CORRUPT', 'the directory has no complete state: nothing can be recovered')
  const meant = useful.find(({ lastIntact }) => sameZxid(lastIntact!.zxid, accepted))
  if (meant !== undefined) return meant
  const there = useful.map(({ log, lastIntact }) => `${formatZxid(lastIntact!.zxid)} (${log.join('/')})`).join(' and ')
  refuse(
    `the last transaction that is intact here is ${there}, not ${formatZxid(accepted)}. See vivarium fsck; nothing has been changed`,
  )
}

/** Refuses the name of any ensemble that this data has belonged to, so that its members cannot join the new one. */
async function requireNewName(taken: OfflineDirectory, identity: StorageIdentity, name: string): Promise<void> {
  const bytes = Buffer.byteLength(name)
  if (bytes < 1 || bytes > 255) refuse('the name of an ensemble has 1 to 255 bytes')
  const records = (await taken.read(RECORDS))?.toString('utf8') ?? ''
  const former = [...records.matchAll(/^(?:from|to) ensemble (".*"), incarnation [0-9a-f]+$/gm)].map(found => found[1])
  if (name !== identity.ensemble && !former.includes(JSON.stringify(name))) return
  refuse(
    `the new ensemble must not be called ${JSON.stringify(name)}: it would accept members of the old ensemble with that name`,
  )
}

/** Skips the epochs that the lost members may have reached without this one, so that fences do not go back. */
function epochsOf({ mark }: Examination, { examinedLog, lastIntact }: DataSet): Epochs {
  const logged = 'epochs' in examinedLog ? (examinedLog.epochs?.accepted ?? 0) : 0
  const marked = 'fault' in mark ? 0 : mark.mark.epochs.accepted
  const { epoch, counter } = lastIntact!.zxid
  const accepted = successorEpoch(zxid(Math.max(logged, marked, epoch), counter), Date.now())
  return { accepted, current: 0, origin: true }
}

function recordOf(
  at: string,
  { ensemble, incarnation, peer }: StorageIdentity,
  plan: Omit<ReplacementPlan, 'record'>,
  examination: Examination,
): string {
  const lines = [
    `recovered ${at} by vivarium ${RELEASE}`,
    `peer ${peer}`,
    `from ensemble ${JSON.stringify(ensemble)}, incarnation ${incarnation}`,
    `to ensemble ${JSON.stringify(plan.ensemble)}, incarnation ${plan.incarnation}`,
    `accepted as the end ${plan.acceptLossAfter}`,
    `kept in ${plan.backup}`,
    'there was',
    ...report(examination).lines.map(line => `  ${line}`),
  ]
  return `${lines.join('\n')}\n`
}

function describe({ ensemble, acceptLossAfter, backup }: ReplacementPlan): string {
  return `the ensemble ${JSON.stringify(ensemble)} begins with ${acceptLossAfter}; the previous data is in ${backup}, a record in ${RECORDS}`
}

/** As formatZxid writes it. */
function parseZxid(text: string): Zxid {
  if (!/^0x[0-9a-f]{1,16}$/i.test(text))
    refuse(`${JSON.stringify(text)} is not a zxid; fsck prints them, like 0x20000000c`)
  return zxidFromBigint(BigInt(text))
}
