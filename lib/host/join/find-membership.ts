/**
 * Finds a data directory's member id and list: stored in the directory, or else by joining.
 * - A stored membership needs no other peer. It is given up only if a quorum confirms that another peer has the id.
 * - The directory is locked while the search reads or writes it.
 */

import { hasCode, ZooKeeperError } from '../../model/errors.js'
import type { Logger } from '../../platform/logger.js'
import { pause, within } from '../../platform/waits.js'
import type { Home } from '../../storage/home.js'
import type { StorageIdentity } from '../../storage/storage.js'
import { readMembersNote } from '../links/member-metadata.js'
import { Redial } from '../links/redial.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import type { Discover } from './discovery.js'
import type { EarlierData } from './earlier-data.js'
import { applicantOf, isForeign } from './entries.js'
import { asker, type ExchangePorts } from './exchange.js'
import type { Reception } from './join-listener.js'
import { JoinNote, type Noted } from './join-state.js'
import { foreignData, Newcomer } from './joining-peer.js'
import { type Ask, refused } from './messages.js'
import { Survey } from './probe.js'
import { waitLog } from './wait-log.js'

export interface SeatSearchPorts {
  readonly options: ExchangePorts & Pick<ResolvedPeerOptions, 'join' | 'random'>
  readonly home: Home
  readonly reception: Reception
  readonly discover: Discover
  readonly logger: Logger
}

export type Seated = Required<Noted>

/** How long a restarting peer tries to verify that its id is still its own. */
const RETURN_MS = 2000

export class SeatSearch {
  readonly #ports: SeatSearchPorts

  constructor(ports: SeatSearchPorts) {
    this.#ports = ports
  }

  async run(): Promise<Seated> {
    const { home, logger } = this.#ports
    try {
      for (let identity = await home.take(); ; identity = undefined) {
        const seated = await this.#find(identity)
        if (seated !== undefined) return seated
        logger.warn('these data belong to no member; moving them to before-rejoin/ and joining with a new id')
        await home.setAside()
      }
    } finally {
      await home.release()
    }
  }

  /** Undefined if the directory's data must be set aside first. */
  async #find(identity: StorageIdentity | undefined): Promise<Seated | undefined> {
    const noted = await this.#read(identity)
    const heard = identity && (await readMembersNote(this.#ports.home.storage(identity.peer)))
    const known = heard?.incarnation === noted.incarnation ? heard.list : undefined
    const seat = identity && known ? { id: identity.peer, list: known } : noted.seat
    if (seat !== undefined) return (await this.#isDisplaced({ ...noted, seat })) ? undefined : { ...noted, seat }
    if (identity === undefined) return this.#wait(noted, undefined)
    const data = await this.#examine(identity)
    return data && this.#wait(noted, data)
  }

  async #read(identity: StorageIdentity | undefined): Promise<Noted> {
    const { home, options, logger } = this.#ports
    const text = await home.readNote('join').catch(error => {
      if (identity === undefined || !hasCode(error, 'DATA_CORRUPT')) throw error
      logger.warn("the metadata file 'join' is damaged; this peer takes its membership from its data", { error })
      return undefined
    })
    const noted = text === undefined ? undefined : (JSON.parse(text) as Noted)
    const { ensemble } = identity ?? noted ?? options
    if (ensemble !== options.ensemble) {
      const whose = `the data directory belongs to the ensemble '${ensemble}', not to '${options.ensemble}'`
      throw new ZooKeeperError('ENSEMBLE_MISMATCH', whose)
    }
    const incarnation = (identity ?? noted)?.incarnation ?? Buffer.from(options.random.bytes(16)).toString('hex')
    return noted?.incarnation === incarnation ? noted : { ensemble, incarnation, pledges: {} }
  }

  /** Undefined for a store that was never part of an ensemble. */
  async #examine(identity: StorageIdentity): Promise<EarlierData | undefined> {
    const { home, options } = this.#ports
    await home.release()
    const storage = home.storage(identity.peer)
    const { epochs } = await storage.open().finally(() => storage.close())
    await home.take()
    if (epochs.origin && options.join!.expect === undefined)
      throw new ZooKeeperError('BAD_OPTIONS', 'bootstrap is missing: restored data begin a new ensemble')
    const isBlank = epochs.accepted === 0 && !epochs.origin && epochs.electorates === undefined
    return isBlank ? undefined : { id: identity.peer, incarnation: identity.incarnation, epochs }
  }

  #isDisplaced({ seat: { id, list }, incarnation }: Seated): Promise<boolean> {
    const { options, discover } = this.#ports
    const ask = asker(options, () => applicantOf(options, { id, incarnation }))
    return within(options.clock, RETURN_MS, options.join!.signal, async signal => {
      const { addresses } = await discover(signal)
      // Probe only discovered addresses. If all members have moved, their listed ones would delay each start.
      const askFound: Ask = async (at, ...rest) => (addresses.includes(at) ? ask(at, ...rest) : refused('not asked'))
      const member = await new Survey(options.clock, askFound).servingMember(addresses, signal)
      if (member === undefined) return false
      if (isForeign(member.list, list.founding)) throw foreignData(member.at)
      const holder = member.list.members.find(each => each.id === id)?.incarnation ?? incarnation
      return holder !== incarnation && (await ask(member.at, { kind: 'admit' }, signal)).kind === 'displaced'
    })
  }

  async #wait(noted: Noted, data: EarlierData | undefined): Promise<Seated | undefined> {
    const { options, home, reception, discover, logger } = this.#ports
    const { clock, random } = options
    const { timeoutMs, signal: outer } = options.join!
    const note = new JoinNote(home, noted)
    if (data !== undefined && !data.epochs.origin) await note.learn({ witness: true })
    const newcomer = new Newcomer({ options, discover, note, data, volatile: home.volatile })
    const [pauses, log] = [new Redial(random), waitLog(clock, logger, 'waiting to join')]
    let why = 'no peer has answered yet'
    const isOver = await within(clock, timeoutMs, outer, async signal => {
      await reception.answerWith(async inquiry =>
        signal.aborted ? refused('it is starting or stopping') : newcomer.answer(inquiry, inquiry.from),
      )
      while (!signal.aborted) {
        const wait = await newcomer.attempt(signal)
        if (wait === undefined || signal.aborted) return wait === undefined
        why = wait
        log(why)
        await pause(clock, pauses.next(), signal)
        await note.saved()
      }
      return false
    }).finally(() => note.saved())
    const { seat } = note.value
    if (isOver) return seat && { ...note.value, seat }
    if (outer?.aborted)
      throw new ZooKeeperError('ABORTED', `aborted while waiting to join: ${why}`, { cause: outer.reason })
    throw new ZooKeeperError('OPERATION_TIMEOUT', `the peer has not joined within ${timeoutMs} ms: ${why}`)
  }
}
