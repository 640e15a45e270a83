/**
 * Finds a data directory's member id and list: stored in the directory, or else by joining.
 * - A stored list needs no other peer. It is given up only if a quorum confirms that another peer has the id,
 *   or if a recovery has replaced its ensemble.
 * - The directory is locked while the search reads or writes it.
 */

import type { StoredJoinState } from '../../host/contracts/join-messages.ts'
import { readMemberMetadata } from '../../host/links/member-metadata.ts'
import { requireEnsemble } from '../../host/log/recovery.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { storedVoterSets } from '../../model/messages/log-summary.ts'
import type { StorageIdentity } from '../../storage/storage.ts'
import type { EarlierData, OpeningContext, Stale } from './context.ts'
import { JoiningPeer } from './joining-peer.ts'
import { decodeJoinState } from './message-codec.ts'
import { checkReturn } from './returning-member.ts'

type StoredMemberConfig = Required<StoredJoinState>

const SETTING_ASIDE: Record<Stale, string> = {
  displaced: 'these data belong to no member; moving them to before-rejoin/ and joining with a new id',
  superseded:
    'the ensemble was recovered without these data, which may have writes that it has lost; ' +
    'moving them to before-recovery-member/ and joining with a new id',
}

export class MemberConfigSearch {
  readonly #context: OpeningContext

  constructor(context: OpeningContext) {
    this.#context = context
  }

  async run(): Promise<StoredMemberConfig> {
    const { location, logger } = this.#context
    try {
      for (let identity = await location.take(); ;) {
        const memberConfig = await this.#find(identity)
        if (typeof memberConfig === 'object') return memberConfig
        if (identity === undefined && location.hasRestored && (await location.hasRestored())) {
          logger.info('taking the restored data in the data directory')
          await location.release()
          identity = await location.take()
          continue
        }
        logger.warn(SETTING_ASIDE[memberConfig ?? 'displaced'])
        await location.setAside(memberConfig === 'superseded')
        identity = undefined
      }
    } finally {
      await location.release()
    }
  }

  /** Without an id and a list, the directory's data must be set aside first. */
  async #find(identity: StorageIdentity | undefined): Promise<StoredMemberConfig | Stale | undefined> {
    const stored = await this.#read(identity)
    const metadata = identity && (await readMemberMetadata(this.#context.location.storage(identity.peer)))
    const known = metadata?.incarnation === stored.incarnation ? metadata.list : undefined
    const memberConfig = identity && known ? { id: identity.peer, list: known } : stored.memberConfig
    const member = memberConfig && { ...stored, memberConfig }
    const { store } = this.#context
    if (member !== undefined)
      return (
        (await store?.register(this.#context, member, true)) ?? (await checkReturn(this.#context, member)) ?? member
      )
    const data = identity && (await this.#examine(identity))
    if (identity !== undefined && data === undefined) return undefined
    const joined = await new JoiningPeer(this.#context, stored, data).run()
    return (joined && (await store?.register(this.#context, joined, false))) ?? joined
  }

  async #read(identity: StorageIdentity | undefined): Promise<StoredJoinState> {
    const { location, options, logger } = this.#context
    const text = await location.readNote('join').catch(error => {
      if (identity === undefined || !hasCode(error, 'DATA_CORRUPT')) throw error
      logger.warn("the metadata file 'join' is damaged; this peer takes its membership from its data", { error })
      return undefined
    })
    const stored = text === undefined ? undefined : decodeJoinState(text)
    const { ensemble } = identity ?? stored ?? options
    requireEnsemble(ensemble, options)
    const incarnation = (identity ?? stored)?.incarnation ?? Buffer.from(options.random.bytes(16)).toString('hex')
    return stored?.incarnation === incarnation ? stored : { ensemble, incarnation, acceptor: {} }
  }

  /** Undefined for a store that was never part of an ensemble. */
  async #examine(identity: StorageIdentity): Promise<EarlierData | undefined> {
    const { location, options } = this.#context
    await location.release()
    const storage = location.storage(identity.peer)
    const { epochs } = await storage.open().finally(() => storage.close())
    await location.take()
    if (epochs.origin && options.join!.expect === undefined)
      throw new ZooKeeperError('BAD_OPTIONS', 'bootstrap is missing: restored data begin a new ensemble')
    const isEmpty = epochs.accepted === 0 && !epochs.origin && storedVoterSets(epochs) === undefined
    return isEmpty ? undefined : { id: identity.peer, incarnation: identity.incarnation, epochs }
  }
}
