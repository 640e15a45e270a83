/**
 * Drives the simulated world step by step in virtual time. Only the scripted faults occur, and every checker watches.
 * - A step that is not reached is an Error. A broken promise is a Violation. So a script fails only for the right
 *   reason.
 * - Messages or writes that are held back wait until they are released. Messages behind them on the link wait, too.
 */
import type { Effect } from '../../../lib/core/effect.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import type { PeerMessage } from '../../../lib/model/messages/messages.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import { compareZxid, sameZxid, type Zxid } from '../../../lib/model/zxid.ts'
import { type Check, makeCheckers } from '../checkers/checkers.ts'
import type { Ledger } from '../checkers/ledger.ts'
import { Violation } from '../checkers/violation.ts'
import { close, converged, states } from '../run.ts'
import type { DiskOperation } from '../world/disk/simulated-disk.ts'
import type { Call } from '../world/simulated-client.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import { World, type WorldOptions } from '../world/world.ts'
import { Recording } from './recording.ts'
import { Writer } from './writer.ts'

export interface Held {
  /** Something is held back at the moment. */
  readonly waiting: boolean
  release(): void
}

type MessageKind = PeerMessage['kind'] | 'snapshotImage'
type WriteKind = DiskOperation['kind'] | 'checkpoint'

/** Virtual milliseconds. A tick takes 200. */
const WAIT_MAX_MS = 20_000

export class Script {
  readonly world: World
  readonly ledger: Ledger
  /** All that was sent, received and written. */
  readonly recording: Recording
  readonly #checks: readonly Check[]
  readonly #writers: Writer[] = []
  readonly #holding = new Set<() => void>()

  constructor(voters: number, options: Partial<WorldOptions> = {}) {
    // Only scripts that ask for checkpoints have them.
    const plain = { observers: 0, checkpointEntries: 1_000_000, entriesKept: 1_000_000, networkMs: 0.5, diskMs: 0.5 }
    this.world = new World({ seed: 1, ...plain, ...options, voters })
    const { all, ledger } = makeCheckers(this.world)
    this.#checks = all
    this.ledger = ledger
    this.recording = new Recording(this.world)
  }

  /** Starts all peers for the first time. The one with the largest id leads. */
  static begin(voters: number, options: Partial<WorldOptions> = {}): Script {
    const script = new Script(voters, options)
    for (const peer of script.world.peers.values()) peer.start()
    script.all('serve at first', ({ core }) => core!.status.serving)
    script.reached('the largest id leads', script.leader === voters)
    return script
  }

  // --- peers

  peer(id: number): SimulatedPeer {
    return this.world.peer(id as PeerId)
  }
  status(id: number) {
    const { core } = this.peer(id)
    if (core === undefined) throw new Error(`peer ${id} is down: ${states(this.world)}`)
    return core.status
  }
  /** The serving leader with the latest epoch. Undefined if there is none. */
  get leader(): number | undefined {
    const leading = this.world.livePeers.filter(({ core }) => core!.status.role === 'leading' && core!.status.serving)
    return leading.sort((a, b) => b.core!.status.epoch - a.core!.status.epoch)[0]?.id
  }
  /** Whether the disk has the entry now. */
  has(id: number, zxid: Zxid): boolean {
    return this.peer(id).disk.covers(zxid)
  }
  log(id: number): readonly Proposal[] {
    return this.peer(id).disk.entries
  }

  // --- time

  run(ms: number): void {
    this.world.run(this.world.now + ms)
  }
  /** Lets time pass until the condition holds. An Error if it does not. */
  until(what: string, condition: () => boolean, ms = WAIT_MAX_MS): void {
    if (!this.world.run(this.world.now + ms, condition)) this.reached(what, false)
  }
  all(what: string, condition: (peer: SimulatedPeer) => boolean, ms = WAIT_MAX_MS): void {
    this.until(what, () => this.world.livePeers.every(condition), ms)
  }
  serving(...ids: number[]): void {
    this.until(`peers ${ids} serve`, () => ids.every(id => this.peer(id).isUp && this.status(id).serving))
  }
  /** Waits until every disk has all entries. */
  allHaveAll(): void {
    this.all('all have all', ({ disk }) => sameZxid(disk.last, this.lastOn(this.leader!)))
  }
  /** Waits until these peers serve, and returns the leader. */
  led(...ids: number[]): number {
    this.serving(...ids)
    this.until('one of them leads', () => this.leader !== undefined)
    return this.leader!
  }

  /** Requires that the script has reached this point. An Error if not. */
  reached(what: string, is: boolean): void {
    if (!is) throw new Error(`the script did not reach its state: ${what}; ${states(this.world)}`)
  }
  /** Asserts what the row promises. A Violation if it does not hold. */
  demand(row: string, what: string, is: boolean): void {
    if (!is) throw new Violation(row, `does not hold: ${what}; ${states(this.world)}`)
  }
  /** Like `demand`, but the condition may take time. */
  soon(row: string, what: string, condition: () => boolean, ms = WAIT_MAX_MS): void {
    if (!this.world.run(this.world.now + ms, condition)) this.demand(row, what, false)
  }

  // --- faults

  /**
   * From now on, messages of these kinds wait in this direction, with all behind them. `which` can select some of them.
   */
  holdLink(from: number, to: number, kinds: readonly MessageKind[], which?: (message: PeerMessage) => boolean): Held {
    const { network } = this.world
    const before = network.holds
    const held = { waiting: false, active: true }
    network.holds = (a, b, parcel) => {
      const named = kinds.includes(parcel.kind) && (parcel.kind === 'snapshotImage' || (which?.(parcel) ?? true))
      if (!held.active || a !== from || b !== to || !named) return before(a, b, parcel)
      held.waiting = true
      return true
    }
    return this.#held(held, () => network.release())
  }

  /** From now on, writes of these kinds wait. */
  holdDisk(id: number, ...kinds: readonly WriteKind[]): Held {
    const { disk } = this.peer(id)
    const before = disk.holds
    const held = { waiting: false, active: true }
    disk.holds = write => {
      if (!held.active || !kinds.includes(write)) return before(write)
      held.waiting = true
      return true
    }
    return this.#held(held, () => disk.release())
  }

  #held(held: { waiting: boolean; active: boolean }, again: () => void): Held {
    const release = (): void => {
      if (!held.active) return
      held.active = false
      held.waiting = false
      again()
    }
    this.#holding.add(release)
    return {
      get waiting() {
        return held.waiting
      },
      release,
    }
  }

  /** Blocks both directions and resets the link, so both sides notice. */
  cut(a: number, ...others: number[]): void {
    const { network } = this.world
    for (const b of others) {
      network.block(a as PeerId, b as PeerId)
      network.block(b as PeerId, a as PeerId)
      network.reset(a as PeerId, b as PeerId, 0)
    }
  }
  heal(a: number, ...others: number[]): void {
    for (const b of others) {
      this.world.network.unblock(a as PeerId, b as PeerId)
      this.world.network.unblock(b as PeerId, a as PeerId)
    }
  }
  reset(a: number, b: number): void {
    this.reached(`there is a link from ${a} to ${b}`, this.world.network.reset(a as PeerId, b as PeerId, 0))
  }

  crash(...ids: number[]): void {
    for (const id of ids) this.cutPower(id, 0)
  }
  /** Crashes the peer. Of the outstanding writes on its disk, the first `keeps` synced ones survive. */
  cutPower(id: number, keeps: number): void {
    const peer = this.peer(id)
    peer.disk.keeps = keeps
    peer.crash(false)
    peer.disk.keeps = undefined
  }
  /** Crashes the peer in the middle of a step, right before or right after this effect. */
  crashAt(id: number, where: 'before' | 'behind', which: (effect: Effect) => boolean): void {
    const peer = this.peer(id)
    peer.disk.keeps = 0
    peer.crashesAt = (effect, at) => at === where && which(effect)
  }
  start(...ids: number[]): void {
    for (const id of ids) this.peer(id).start()
  }
  comeBack(id: number): void {
    this.start(id)
    this.serving(id)
  }
  restart(id: number): void {
    this.crash(id)
    this.comeBack(id)
  }

  // --- clients

  client(at: number): Writer {
    const writer = new Writer(this.world, () => this.leader)
    this.#writers.push(writer)
    this.attach(writer, at)
    return writer
  }
  attach(writer: Writer, at: number): void {
    this.serving(at)
    writer.attach(this.peer(at))
    this.until(`a client is attached to ${at}`, () => writer.attached)
  }
  /** Makes writes one after another and waits for each answer. */
  writes(writer: Writer, count: number): void {
    for (let left = count; left > 0; left--) this.answered(writer.write())
  }
  answered(call: Call): void {
    this.until(`${call.request.kind} is answered`, () => call.outcome?.kind === 'answered')
  }
  /** The zxid of a write that was answered. */
  zxidOf(call: Call): Zxid {
    if (call.outcome?.kind !== 'answered') throw new Error('it was not answered')
    return call.outcome.zxid
  }
  /** Makes writes that only the leader has: its proposals are held back, or lost if it fails. Returns the last zxid. */
  writeAlone(writer: Writer, count: number): Zxid {
    const { leader } = this
    // The followers can be the quorum of a write before the leader has logged it.
    this.until('the leader has logged what is committed', () => this.has(leader!, this.ledger.last))
    const before = this.lastOn(leader!)
    for (const { id, isUp } of this.world.peers.values())
      if (isUp && id !== leader) this.holdLink(leader!, id, ['proposal'])
    for (let left = count; left > 0; left--) writer.write()
    this.until('the leader has logged them', () => this.lastOn(leader!).counter === before.counter + count)
    const last = this.lastOn(leader!)
    this.reached('no other peer has them', !this.isCommitted(last))
    return last
  }
  releaseAll(): void {
    for (const release of this.#holding) release()
    this.#holding.clear()
  }
  /** The last zxid on this disk. */
  lastOn(id: number): Zxid {
    return this.peer(id).disk.last
  }
  isCommitted(zxid: Zxid): boolean {
    return this.ledger.at(zxid) !== undefined || compareZxid(zxid, this.ledger.last) <= 0
  }

  // --- the end

  /** Heals everything. All peers must return, agree, serve a write, and close with nothing left. */
  end(): void {
    this.releaseAll()
    const { world } = this
    // Removes the value that a script may have set.
    Reflect.deleteProperty(world, 'streamDelayMs')
    world.network.heal()
    for (const peer of world.peers.values()) {
      peer.resume()
      peer.crashesAt = () => false
      peer.disk.keeps = undefined
      peer.disk.full = false
      if (!peer.isUp) peer.start()
    }
    this.soon('L1', 'every peer serves at the end', () =>
      [...world.peers.values()].every(({ core }) => core?.status.serving),
    )
    const last = this.client(this.leader!)
    const call = last.write()
    this.soon('L2', 'a write is answered at the end', () => call.outcome?.kind === 'answered')
    for (const writer of this.#writers) writer.leave()
    this.soon('L2', 'every client ends', () => this.#writers.every(each => each.gone))
    world.run(world.now + 2 * world.protocol.sessionTimeoutMaxMs)
    converged(world)
    close(world, { stopRestarting: () => {} })
    for (const check of this.#checks) check.atEnd?.()
  }
}
