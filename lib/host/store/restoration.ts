/**
 * What a peer without data does with the store when no member serves. It begins the fleet, or restores the backup.
 * - It begins empty only if the store says that there never was a backup.
 * - The compare-and-set of the record decides. The backup is verified before it, and installed after it.
 * - An operator's token stands in for a proof, a lost record or a damaged backup. It names one state of the store.
 */
import { CRC_START, crcText, crcValue } from '../../model/crc32.js'
import { hasCode, reasonIn, ZooKeeperError } from '../../model/errors.js'
import { blockingCause, type HealthCause } from '../../model/health-causes.js'
import type { PeerId } from '../../model/ids.js'
import { bootstrapIdField, bootstrapIdOf, originOf } from '../../model/members/lineage.js'
import type { DynamicConfig } from '../../model/members/member-list.js'
import type { Znode } from '../../model/tree/znode.js'
import { formatZxid, later, ZERO, type Zxid, zxid } from '../../model/zxid.js'
import { chunksOf } from '../../storage/snapshot-chunks.js'
import type { StoredBackup } from '../../store/stored-backups.js'
import { readBackup } from '../backup/read-backup.js'
import { installTree, prepareTree, withoutEphemerals } from '../backup/restored-tree.js'
import type { JoiningContext, Outcome } from '../join/context.js'
import { named } from '../join/initial-voters.js'
import type { MemberState } from '../join/messages.js'
import { epochAfter, recoveredList } from '../join/recovery/recovered-list.js'
import { EndedVoters } from './ended-voters.js'
import type { FleetStore, Found } from './fleet-store.js'
import { type FleetRecord, relationOf, UNRECORDED_EPOCHS } from './record.js'

const FIRST_ID = 1 as PeerId
const NOBODY: ReadonlySet<string> = new Set()
const DAMAGE_CODES = ['STORE_DAMAGED', 'BACKUP_DAMAGED', 'BACKUP_TRUNCATED', 'FILE_INVALID'] as const

export class Restoration {
  readonly #context: JoiningContext
  readonly #store: FleetStore
  readonly #ended: EndedVoters

  constructor(context: JoiningContext, store: FleetStore) {
    this.#context = context
    this.#store = store
    this.#ended = new EndedVoters({ ...context, store })
  }

  /**
   * Undefined if the rules of a fleet without a store apply.
   * @param found was read before the `members` were asked
   */
  async attempt(found: Found, members: readonly MemberState[], signal: AbortSignal): Promise<Outcome | undefined> {
    const { options, data, self } = this.#context
    const { record } = found
    const { find, expect, recover } = options.join!
    // The answer to this peer's own write may have been lost.
    if (record?.voters.includes(self().incarnation) && data === undefined) return this.#resume(record, signal)
    const isReplaced = ({ list }: MemberState) => record !== undefined && relationOf(record.list, list) === 'successor'
    if (members.some(each => !isReplaced(each) && !each.copy?.faulty && each.copy?.epoch !== 0)) return undefined

    const proofs = record && (await this.#ended.prove(record, signal))
    const backup = await this.#store.backups.latest(signal)
    const isFirstStart = found.version === undefined && backup === undefined
    if (isFirstStart && (find !== undefined || data !== undefined || expect === undefined || recover === 'backup'))
      return undefined
    if (data !== undefined) throw new ZooKeeperError('ENSEMBLE_MISMATCH', HAS_FLEET)

    const token = tokenOf(found, backup)
    const consent = (risk: string) => `${risk}, start one instance with VIVARIUM_RECOVER=${token} (the option recover)`
    if (!isFirstStart && recover !== token) {
      const cause = whyNotRestored(found, backup, consent)
      if (cause !== undefined) return cause
      const running = this.#ended.running(record!, proofs!, NOBODY)
      const why = `no member serves, and the store has no proof that the voters at ${named(running)} have ended`
      if (running.length > 0) return blockingCause('store-waits', why, `Wait for them. ${consent(IF_STOPPED)}`)
      const wait = this.#ended.wait(record!, proofs!, NOBODY)
      if (wait !== undefined) return wait
    }
    const tree = backup && (await this.#download(recover === token, consent, signal))
    const written = await this.#store.write(found, this.#successor(record, backup), signal)
    if (written === undefined) return blockingCause('joining', 'another instance has written the record first')
    this.#log(found, tree)
    return this.#install(written.list, tree)
  }

  async #resume({ list }: FleetRecord, signal: AbortSignal): Promise<Outcome> {
    const backup = await this.#store.backups.latest(signal)
    // The former backup is needed only if the attempt that wrote the record had the consent for it.
    return this.#install(list, backup && (await this.#download(true, String, signal)))
  }

  async #download(mayTakeFormer: boolean, consent: (risk: string) => string, signal: AbortSignal): Promise<Tree> {
    const read = async (which: 'latest' | 'former') => {
      const znodes = new Map<string, Znode>()
      const { takenAt } = await readBackup(this.#store.backups.download(which, signal), undefined, znodes)
      return { znodes, takenAt }
    }
    return read('latest').catch(cause => {
      if (!DAMAGE_CODES.some(code => hasCode(cause, code))) throw cause
      if (mayTakeFormer) return read('former')
      const next = consent('To go on from the backup before it, and lose the writes since')
      throw new ZooKeeperError('STORE_DAMAGED', `${reasonIn(cause)}. ${next}`, { cause })
    })
  }

  #successor(record: FleetRecord | undefined, backup: StoredBackup | undefined) {
    const { options, self } = this.#context
    const { clock, random, protocol } = options
    const kept = backup?.zxid ?? ZERO
    const last = later(kept, zxid((record?.epoch ?? 0) + UNRECORDED_EPOCHS, 0))
    const epoch = epochAfter(last, backup?.time ?? clock.wall(), clock.wall(), protocol.firstEpoch === 'clock')
    const recoveryId = `${formatZxid(kept)}-${Buffer.from(random.bytes(6)).toString('hex')}`
    const bootstrapId = bootstrapIdOf(record?.list) ?? backup?.bootstrapId
    const replaced = { lastId: FIRST_ID, ...(bootstrapId !== undefined && bootstrapIdField(bootstrapId)) }
    const { incarnation, process } = self()
    const voter = { ...self(), id: FIRST_ID, role: 'participant' as const }
    return {
      list: recoveredList(replaced, { recoveryId, epoch, voter, standbys: [] }),
      epoch,
      voters: [incarnation],
      processes: [{ incarnation, process: process! }],
      sessionMs: protocol.sessionTimeoutMaxMs,
      hasBackup: backup !== undefined || undefined,
      lossEpoch: record?.end === undefined ? epoch : record.lossEpoch,
    }
  }

  #log({ record, version }: Found, tree: Tree | undefined): void {
    const { logger } = this.#context
    const fields = tree && { backup: new Date(tree.takenAt).toISOString() }
    if (version === undefined && tree === undefined) logger.info('the store is empty; this instance begins the fleet')
    else if (record?.end?.by !== undefined) logger.info('restoring the fleet from its last backup', fields)
    else if (tree === undefined) logger.warn('the voters have ended without a backup; the fleet begins empty')
    else logger.warn('the voters have ended; restoring the fleet from its backup. Any later write is lost', fields)
  }

  /** The member logs its list when it opens, as after any recovery. */
  async #install(list: DynamicConfig, tree: Tree | undefined): Promise<Outcome> {
    const { location, self } = this.#context
    if (tree === undefined) return { id: FIRST_ID, list }
    const at = zxid(list.version.epoch - 1, 1)
    const znodes = withoutEphemerals(tree.znodes, at)
    const header = prepareTree(znodes, at)
    await location.release()
    const storage = location.storage(FIRST_ID, self().incarnation)
    await storage.open()
    await installTree(storage, header, chunksOf([...znodes], [])).finally(() => storage.close())
    await location.take()
    return { id: FIRST_ID, list }
  }
}

interface Tree {
  readonly znodes: ReadonlyMap<string, Znode>
  /** Milliseconds since 1970. */
  readonly takenAt: number
}

const IF_STOPPED = 'If they are stopped for good, and so are the holders of their leases'
const HAS_FLEET =
  'the data directory has restored data, and the store has a fleet. Nothing was changed. To replace that fleet, ' +
  'name an empty store. To keep it, start with an empty directory'

/** A reason that no proof and no wait can remove. */
function whyNotRestored(
  { record, version }: Found,
  backup: StoredBackup | undefined,
  consent: (risk: string) => string,
): HealthCause | undefined {
  const damaged = (why: string, risk: string) => blockingCause('store-damaged', why, consent(risk))
  const ifNoneRuns = 'A leader that runs writes it again. If no instance of the fleet runs'
  if (record === undefined)
    return damaged(`the record in the store is ${version === undefined ? 'missing' : 'damaged'}`, ifNoneRuns)
  if (record.retired) {
    const next = `Set VIVARIUM_JOIN to find it. ${consent('To go on from the backup, which may be old')}`
    return blockingCause('store-conflict', 'the fleet has gone on with members that have no store', next)
  }
  if (backup === undefined)
    return record.hasBackup ? damaged('the backup is missing from the store', 'Put it back. To begin empty') : undefined
  const isForeign = originOf(bootstrapIdField(backup.bootstrapId)) !== originOf(record.list)
  return isForeign ? damaged('the backup in the store is of another fleet', 'To go on from it') : undefined
}

function tokenOf({ record, version }: Found, backup: StoredBackup | undefined): string {
  const state = `${bootstrapIdOf(record?.list) ?? version} ${record?.generation} ${backup?.bootstrapId}`
  const position: Zxid = backup?.zxid ?? ZERO
  return `${formatZxid(position)}-${(crcValue(crcText(CRC_START, state)) >>> 0).toString(16).padStart(12, '0')}`
}
