/**
 * One member process of the ensemble under test: a TCP peer with its data on disk, its writers and its observers.
 * cluster.ts runs it.
 */
import type { PeerId } from '../../../lib/model/ids.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import { zxidToBigint } from '../../../lib/model/zxid.ts'
import { Peer } from '../../../lib/peer.ts'
import { LevelStorage } from '../../../lib/storage/level/level-storage.ts'
import { Database } from '../../../lib/storage/level/leveldb/database.ts'
import type { Recovered, SnapshotHeader, SnapshotInstaller } from '../../../lib/storage/storage.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { plan, report, takeOrders } from '../harness/parent.mjs'
import { mutateProcess, tapped } from './mutants.ts'
import { Observers } from './observers.ts'
import { type FromMember, type MemberConfig, type MemberState, TICK_MS } from './protocol.ts'
import { Writer } from './writer.ts'

const config = plan as MemberConfig
const { id, dataDir, members, listen, pace, checkpointLogBytes, logBytesKept, mutant } = config
const send: (message: FromMember) => Promise<void> = report

mutateProcess(mutant)

/** A member may apply a txn before its own log has it (Z22). */
class WatchedStorage extends LevelStorage {
  /** The disk has every txn up to this zxid that the member has applied. */
  durable = 0n

  override async open(): Promise<Recovered> {
    const recovered = await super.open()
    this.durable = zxidToBigint(recovered.suffix.at(-1)?.zxid ?? recovered.image.zxid)
    return recovered
  }

  /** A snapshot is durable before it is applied. */
  override installSnapshot(snapshot: SnapshotHeader): Promise<SnapshotInstaller> {
    this.durable = zxidToBigint(snapshot.zxid)
    return super.installSnapshot(snapshot)
  }

  override async append(proposals: readonly Proposal[]): Promise<void> {
    await super.append(proposals)
    this.durable = zxidToBigint(proposals.at(-1)!.zxid)
  }
}

const { compact } = Database.prototype
Database.prototype.compact = function (range) {
  void send({ kind: 'compacting' })
  return compact.call(this, range)
}

/** So low that each checkpoint leads to compactions. */
const thresholds = { compactBytes: 4096, packBytes: 64 * 1024 }
const store = new WatchedStorage({ dataDir, ensemble: 'crash', peer: id as PeerId, logBytesKept, ...thresholds })
const peer = await Peer.open({
  id,
  ensemble: 'crash',
  storage: tapped(store, mutant, call => {
    if (call === 'installSnapshot') void send({ kind: 'synchronized', by: 'snapshot' })
    else if (call === 'truncate') void send({ kind: 'synchronized', by: 'truncation' })
  }),
  transport: tcp(listen),
  members,
  checkpointLogBytes,
  tickMs: TICK_MS,
  sessionTimeoutMinMs: 1000,
  sessionTimeoutMaxMs: 60_000,
})
peer.status$.subscribe(({ role, epoch, serving, state, error, members }) => {
  const linkErrors = members.flatMap(member =>
    member.trouble === undefined ? [] : [`${member.id}: ${member.trouble}`],
  )
  void send({ kind: 'status', role, epoch, serving, linkErrors, at: process.hrtime.bigint() })
  if (state === 'failed') void send({ kind: 'violation', what: `member ${id} has failed: ${error?.message}` })
})

const observers = pace.observe ? new Observers(peer, config, send) : undefined
const writers = config.writers.map(number => new Writer(peer, number, config, send))
for (const writer of writers) void writer.run()

const orders = {
  /** Resolves with the sessions of the writers. */
  pause: () => Promise.all(writers.map(writer => writer.pause())),
  resume() {
    for (const writer of writers) writer.resume()
  },
  beat: (beat: number) => observers?.beat(beat),
  state(): MemberState {
    const { view } = peer
    const paths = (view.children('/eph') ?? []).map(name => `/eph/${name}`)
    const ephemerals = paths.map(path => ({ path, owner: view.get(path)!.stat.ephemeralOwner }))
    const { zxid, digest } = view
    return { zxid, digest, isLogged: store.durable >= zxid, ephemerals, unseen: observers?.unseen() ?? [] }
  },
}
export type Orders = typeof orders
takeOrders(orders)
