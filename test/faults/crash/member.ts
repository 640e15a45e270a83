/**
 * One member process of the ensemble under test: a TCP peer with its data on disk, its writers and its observers.
 * It runs until the parent kills it or exits.
 * Run by cluster.ts: `member.ts <MemberConfig as JSON>`.
 */
import type { PeerId } from '../../../lib/model/ids.js'
import type { Proposal } from '../../../lib/model/messages/txn.js'
import { zxidToBigint } from '../../../lib/model/zxid.js'
import { Peer } from '../../../lib/peer.js'
import { LevelStorage } from '../../../lib/storage/level/level-storage.js'
import type { Recovered, SnapshotHeader, SnapshotInstaller } from '../../../lib/storage/storage.js'
import { tcp } from '../../../transports/tcp/index.js'
import { mutateProcess, tapped } from './mutants.js'
import { Observers } from './observers.js'
import { type FromMember, type MemberConfig, TICK_MS, type ToMember } from './protocol.js'
import { Writer } from './writer.js'

const config = JSON.parse(process.argv[2]!) as MemberConfig
const { id, dataDir, addresses, listen, pace, checkpointLogBytes, logBytesKept, mutant } = config
/** Resolves when the operating system has the message. It then arrives even if this process is killed. */
const send = (message: FromMember): Promise<void> =>
  new Promise(resolve =>
    process.connected ? process.send!(message, undefined, undefined, () => resolve()) : resolve(),
  )

// The parent has exited, so this process has no purpose.
process.on('disconnect', () => process.exit(1))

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

const store = new WatchedStorage({ dataDir, ensemble: 'crash', peer: id as PeerId, logBytesKept })
const peer = await Peer.open({
  id,
  ensemble: 'crash',
  storage: tapped(store, mutant, call => {
    if (call === 'installSnapshot') void send({ kind: 'synchronized', by: 'snapshot' })
    else if (call === 'truncate') void send({ kind: 'synchronized', by: 'truncation' })
  }),
  transport: tcp(listen),
  members: Object.fromEntries(addresses.map((address, index) => [index + 1, address])),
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

process.on('message', async (message: ToMember) => {
  if (message.kind === 'pause') {
    const sessions = await Promise.all(
      writers.map(async writer => ({ writer: writer.number, session: await writer.pause() })),
    )
    await send({ kind: 'paused', sessions })
  } else if (message.kind === 'resume') for (const writer of writers) writer.resume()
  else if (message.kind === 'beat') await observers?.beat(message.beat)
  else {
    const ephemerals: { path: string; owner: bigint }[] = []
    for (const name of peer.view.children('/eph') ?? []) {
      const path = `/eph/${name}`
      ephemerals.push({ path, owner: peer.view.get(path)!.stat.ephemeralOwner })
    }
    const unseen = observers?.unseen() ?? []
    const { zxid, digest } = peer.view
    await send({ kind: 'state', zxid, digest, isLogged: store.durable >= zxid, ephemerals, unseen })
  }
})
