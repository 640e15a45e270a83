/**
 * One member: a peer of the built package, and two applications. One has an embedded client, the other one of
 * `connect()` at this member's client port. Run by member.ts: `member-program <Plan as JSON>`.
 */
import { existsSync } from 'node:fs'
import type { Client, PeerOptions, StatusReport } from '../../../lib/index.js'
import type { TcpOptions } from '../../../transports/tcp/index.js'
import type { Release } from '../../release/upgrade/releases.js'
import { machineNow } from '../blocked/writer.js'
import { Application } from './application.js'

const WRITE_EVERY_MS = 500
const CHECK_LEASE_EVERY_MS = 50

export interface Plan {
  /** The URL of `dist/`. */
  readonly built: string
  /** The URL of an earlier release for the peer. Its member has only the application of `connect()`. */
  readonly release: string | undefined
  readonly options: PeerOptions
  readonly listen: TcpOptions
  readonly sessionTimeoutMs: number | undefined
  /** The applications write only when they are ordered to. */
  readonly isIdle: boolean
}

export type Status = Pick<StatusReport, 'leader' | 'epoch' | 'serving'>
export type Order = readonly [number: number, name: keyof Orders, ...given: unknown[]]
export type FromMember = { readonly status: Status } | { readonly number: number; readonly answer?: unknown }

const { built, release, options, listen, sessionTimeoutMs, isIdle }: Plan = JSON.parse(process.argv[2]!)
const send = (message: FromMember) => new Promise(resolve => process.send!(message, undefined, undefined, resolve))
process.on('disconnect', () => process.exit(1))

const vivarium: typeof import('../../../lib/index.js') = await import(`${built}/lib/index.js`)
const { Lock }: typeof import('../../../lib/recipes/index.js') = await import(`${built}/lib/recipes/index.js`)
const { Peer, tcp }: Release =
  release === undefined ? { ...vivarium, ...(await import(`${built}/transports/tcp/index.js`)) } : await import(release)

const peer = await Peer.open({ ...options, transport: tcp(listen), clientPort: 0 })
peer.status$.subscribe(({ leader, epoch, serving }) => void send({ status: { leader, epoch, serving } }))
await peer.serving()

const clientOptions = {
  codec: vivarium.json,
  onExpiry: 'renew',
  ...(sessionTimeoutMs && { sessionTimeoutMs }),
} as const
const clients = new Map<string, Client<number>>()
if (release === undefined) clients.set('embedded', await peer.client(clientOptions))
clients.set('connect', await vivarium.connect(`127.0.0.1:${peer.clientPort!.port}`, clientOptions))
const lockOf = (zk: Client<number>, kind: string, member: number) => new Lock(zk, `/locks/${kind}-${member}`)
const applications = [...clients].map(([kind, zk]) => new Application(kind, zk, lockOf(zk, kind, peer.id)))
const [zk] = clients.values()
if (peer.id === 1) await zk!.create('/beat', 0)
const own = await zk!.create(`/member-${peer.id}`, 0)

function checkLeases(): void {
  for (const application of applications) application.checkLease()
}

/** Blocks the event loop without using the processor. */
function block(goesOn: () => boolean): void {
  const never = new Int32Array(new SharedArrayBuffer(4))
  for (; goesOn(); checkLeases()) Atomics.wait(never, 0, 0, 5)
}

setInterval(checkLeases, CHECK_LEASE_EVERY_MS)
if (!isIdle) for (const application of applications) setInterval(() => application.tryWrite(own, 0), WRITE_EVERY_MS)

const orders = {
  hold: () => Promise.all(applications.map(application => application.hold())),
  /** Resolves with the time at which each application had a write acknowledged. That of `connect()` is last. */
  write: () => Promise.all(applications.map(application => application.write(own, 0).then(machineNow))),
  beat: (beat: number) => applications[0]!.write('/beat', beat),
  beats: () => applications.map(({ beat }) => beat),
  losses: () => applications.map(application => application.takeLosses()),
  trustedAt: () => applications.map(({ trustedAt }) => trustedAt),
  /** Waits for the locks of another member, and releases them. Resolves with the times at which it had them. */
  contend: (member: number) =>
    Promise.all(
      [...clients.keys()].map(async kind => {
        await using _lease = await lockOf(zk!, kind, member).acquire()
        return machineNow()
      }),
    ),
  blockFor(ms: number): void {
    const end = machineNow() + ms
    block(() => machineNow() < end)
  },
  /** Blocks from the answer on, while the file exists. */
  blockWhile: (file: string) => void setImmediate(() => block(() => existsSync(file))),
}
export type Orders = typeof orders

process.on('message', async ([number, name, ...given]: Order) => {
  await send({ number, answer: await Reflect.apply(orders[name], orders, given) })
})
await send({ number: 0 })
