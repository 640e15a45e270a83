/**
 * What a peer without data does with the store when no member serves. It begins the fleet, or restores the backup.
 * - restoration-rules.ts says what it may do.
 * - The compare-and-set of the record decides. The backup is verified before it, and installed after it.
 */

import { readBackup } from '../../host/backup/read-backup.js'
import { installTree, RestoredZnodes } from '../../host/backup/restored-tree.js'
import type { MemberState } from '../../host/contracts/join-messages.js'
import { hasCode, reasonIn, ZooKeeperError } from '../../model/errors.js'
import { epochAfter } from '../../model/fence.js'
import { blockingCause } from '../../model/health-causes.js'
import type { PeerId } from '../../model/ids.js'
import { bootstrapIdField, bootstrapIdOf } from '../../model/members/lineage.js'
import type { DynamicConfig } from '../../model/members/member-list.js'
import { formatZxid, isAfter, later, ZERO, type Zxid, zxid, zxidFromBigint } from '../../model/zxid.js'
import type { StoredBackup } from '../../store/stored-backups.js'
import type { JoiningContext, Outcome } from '../join/context.js'
import { recoveredList } from '../join/recovery/recovered-list.js'
import { EndedVoters } from './ended-voters.js'
import type { FleetStore, Found } from './fleet-store.js'
import { type FleetRecord, leasesOutlive, UNRECORDED_EPOCHS } from './record.js'
import { hasSurvivor, IF_STOPPED, offerOf, restorationStep, tokenOf } from './restoration-rules.js'
import { mergeLayers } from './uploads/backup-layers.js'
import { StoredHistory } from './uploads/stored-history.js'

const FIRST_ID = 1 as PeerId
const NOBODY: ReadonlySet<string> = new Set()
const DAMAGE_CODES = ['STORE_DAMAGED', 'BACKUP_DAMAGED', 'BACKUP_TRUNCATED', 'FILE_INVALID'] as const

export class Restoration {
  readonly #context: JoiningContext
  readonly #store: FleetStore
  readonly #ended: EndedVoters
  /** Since when the store has lacked the record that this peer has seen. */
  #emptiedAt: number | undefined
  #hasLoggedEmpty = false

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
    if (hasSurvivor(record, members)) return undefined

    const proofs = record && (await this.#ended.prove(record, signal))
    const backup = await this.#store.backups.latest(signal).catch(cause => {
      if (!hasCode(cause, 'STORE_DAMAGED')) throw cause
      throw new ZooKeeperError('STORE_DAMAGED', `${reasonIn(cause)}. ${WITHOUT_INDEX}`, { cause })
    })
    const mayBegin = find === undefined && expect !== undefined && recover !== 'backup'
    const hasData = data !== undefined
    const hasMove = found.version === undefined && (await this.#store.hasMove(signal))
    const step = restorationStep({ found, backup, hasMove, hasData, mayBegin, recover, emptyMs: this.#emptyMs(found) })
    if (step === 'bootstrap') return this.#leaveToBootstrap()
    if (step === 'refuse') throw new ZooKeeperError('ENSEMBLE_MISMATCH', HAS_FLEET)
    if (typeof step === 'object') return step

    const token = tokenOf(found, backup)
    if (step === 'replace') {
      const facts = { record: record!, proofs: proofs!, survivors: NOBODY, backup }
      const wait = await this.#ended.whyWait(facts, offerOf(token, IF_STOPPED), signal)
      if (wait !== undefined) return wait.cause
    }
    const tree = backup && (await this.#download(recover === token ? undefined : token, signal))
    const written = await this.#store.write(found, this.#successor(record, backup, tree?.zxid ?? ZERO), signal)
    if (written === undefined) return blockingCause('joining', 'another instance has written the record first')
    this.#ended.reset(signal)
    this.#log(found, tree)
    return this.#install(written.list, tree)
  }

  #leaveToBootstrap(): undefined {
    const { options, data, logger } = this.#context
    const { expect, recover } = options.join!
    if (this.#hasLoggedEmpty || data !== undefined || expect === undefined || recover === 'backup') return
    this.#hasLoggedEmpty = true
    logger.info(`the store is empty. Unless they find a member, the instances begin ${EMPTY_FLEET}`)
  }

  #emptyMs({ version }: Found): number {
    const { failedAt = Number.NEGATIVE_INFINITY, last } = this.#store
    const now = this.#context.options.clock.now()
    this.#emptiedAt = version === undefined && last !== undefined ? (this.#emptiedAt ?? now) : undefined
    return now - Math.max(failedAt, this.#emptiedAt ?? failedAt)
  }

  async #resume({ list }: FleetRecord, signal: AbortSignal): Promise<Outcome> {
    const backup = await this.#store.backups.latest(signal)
    // The former backup is needed only if the attempt that wrote the record had the consent for it.
    return this.#install(list, backup && (await this.#download(undefined, signal)))
  }

  /** @param token offered for the newest intact state of a damaged backup. Undefined if the operator has given it. */
  async #download(token: string | undefined, signal: AbortSignal): Promise<Tree> {
    let damage: unknown
    for (const which of ['latest', 'former'] as const) {
      const layers = await this.#store.backups.download(which, signal).catch(error => {
        throw hasCode(error, 'NO_NODE') ? (damage ?? error) : error
      })
      for (; layers.length > 0; layers.pop()) {
        try {
          const znodes = new RestoredZnodes()
          const history = new StoredHistory()
          const { takenAt, zxid: last } = await readBackup(mergeLayers(layers, history), undefined, znodes)
          const backup = new Date(takenAt).toISOString()
          if (damage) this.#context.logger.warn(`${reasonIn(damage)}. The writes after ${backup} are lost`)
          return { znodes, history, takenAt, zxid: zxidFromBigint(last) }
        } catch (cause) {
          if (!DAMAGE_CODES.some(code => hasCode(cause, code))) throw cause
          damage = cause
          if (token === undefined) continue
          const next = offerOf(
            token,
            'To go on from the backup before it, lose the writes since, and risk repeated ids',
          )
          throw new ZooKeeperError('STORE_DAMAGED', `${reasonIn(cause)}. ${next}`, { cause })
        }
      }
    }
    throw damage
  }

  /** @param kept is before the zxid of the backup, if a part of that is damaged */
  #successor(record: FleetRecord | undefined, backup: StoredBackup | undefined, kept: Zxid) {
    const { options, self } = this.#context
    const { clock, random, protocol } = options
    const stored = later(kept, backup?.zxid ?? ZERO)
    const last = later(stored, zxid((record?.epoch ?? 0) + UNRECORDED_EPOCHS, 0))
    const wall = Math.max(0, Math.floor(clock.wall()))
    // In a crash loop no backup is made, and only the record grows younger.
    const knownAt = Math.max(backup?.time ?? 0, record?.beganAt ?? 0) || wall
    const takesClock = protocol.firstEpoch === 'clock'
    const epoch = epochAfter({ last, knownAt, isRecorded: record !== undefined }, wall, takesClock)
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
      beganAt: wall,
      hasClientPort: leasesOutlive(options) || undefined,
      hasBackup: backup !== undefined || undefined,
      lossEpoch: record?.end === undefined || isAfter(stored, kept) ? epoch : record.lossEpoch,
    }
  }

  #log({ record, version }: Found, tree: Tree | undefined): void {
    const { logger } = this.#context
    const fields = tree && { backup: new Date(tree.takenAt).toISOString() }
    if (version === undefined && tree === undefined) logger.info(BEGINS_EMPTY)
    else if (record?.end?.by !== undefined) logger.info('restoring the fleet from its last backup', fields)
    else if (tree === undefined) logger.warn('the voters have ended without a backup; the fleet begins empty')
    else logger.warn('the voters have ended; restoring the fleet from its backup. Any later write is lost', fields)
  }

  /** The member logs its list when it opens, as after any recovery. */
  async #install(list: DynamicConfig, tree: Tree | undefined): Promise<Outcome> {
    const { location, self } = this.#context
    if (tree === undefined) return { id: FIRST_ID, list }
    const at = zxid(list.version.epoch - 1, 1)
    const { header, chunks } = tree.znodes.snapshotAt(at)
    const history = tree.history.restored(tree.znodes.ephemerals, at, tree.takenAt)
    await location.release()
    const storage = location.storage(FIRST_ID, self().incarnation)
    await storage.open()
    await installTree(storage, header, chunks, history).finally(() => storage.close())
    await location.take()
    return { id: FIRST_ID, list }
  }
}

interface Tree {
  readonly history: StoredHistory
  readonly zxid: Zxid
  readonly znodes: RestoredZnodes
  /** Milliseconds since 1970. */
  readonly takenAt: number
}

const EMPTY_FLEET = 'a new fleet with an empty tree. If the fleet had data, stop it and check VIVARIUM_STORE'
const BEGINS_EMPTY = `the store is empty, so this instance begins ${EMPTY_FLEET}`
const WITHOUT_INDEX =
  'Save the data with vivarium backup FILE --store URL --salvage LISTING, and import them into a fleet with an ' +
  'empty store. See docs/operating/store-backups.md#a-lost-index'
const HAS_FLEET =
  'the data directory has restored data, and the store has a fleet. Nothing was changed. To replace that fleet, ' +
  'name an empty store. To keep it, start with an empty directory'
