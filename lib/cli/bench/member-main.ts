/**
 * The program of a process of `vivarium bench`. It has one member, or all of them with the transport `memory` and for a
 * running fleet. The user's code runs only here, so the command can end it whatever it does.
 */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import type { Client } from '../../client/client.ts'
import { except } from '../../client/session/reply-error.ts'
import { json } from '../../client/values/codec.ts'
import { Peer, start } from '../../peer.ts'
import type { Transport } from '../../platform/transport/transport.ts'
import { connect } from '../../zookeeper/client/connect.ts'
import { connectFirstAt, eachServer } from '../each-server.ts'
import { Generator } from './generator.ts'
import { setUpLoad } from './loads.ts'
import { failure } from './modules.ts'
import { BenchFailed, type FromProcess, type PeerConfig, type Steps, type ToProcess } from './protocol.ts'
import { transportOf } from './transports.ts'

/** Each subscriber reads each write, so more sessions would multiply the load on a large fleet. */
const SERVERS_MAX = 5
const CLOSE_MS = 2000
const POLL_MS = 20

const listeners = new Map<number, { readonly config: PeerConfig; readonly transport: Transport }>()
const peers = new Map<number, Pick<Peer, 'status'>>()
const clients = new Map<number, Client<unknown>>()
const generators = new Map<number, Generator>()
let temporaryFolder: string | undefined

const steps: Steps = {
  async listen(member, config) {
    temporaryFolder = config.folder
    const transport = await transportOf(member, config)
    listeners.set(member, { config, transport })
    return transport.address
  },
  async open(id, addresses) {
    const { config, transport } = listeners.get(id)!
    const { voters, disk, folder, hasThread: thread, sessionTimeoutMs } = config
    const members = Object.fromEntries(
      addresses.map((address, at) => [at + 1, { address, role: at < voters ? 'participant' : 'observer' } as const]),
    )
    const dataDir = disk === undefined ? ':memory:' : join(folder!, `${id}`)
    const peer = await Peer.open({ id, members, transport, dataDir, thread })
    peers.set(id, peer)
    clients.set(id, await peer.client({ codec: json, onExpiry: 'renew', sessionTimeoutMs }))
  },
  async start(member, { voters, disk, folder, secret, sessionTimeoutMs }) {
    temporaryFolder = folder
    const env = {
      VIVARIUM_STORE: pathToFileURL(join(folder!, 'store')).href,
      VIVARIUM_SECRET: secret,
      VIVARIUM_ADDRESS: '127.0.0.1',
      VIVARIUM_DATA_DIR: disk && join(folder!, `${member}`),
      VIVARIUM_VOTERS: voters > 3 ? `${voters}` : undefined,
      VIVARIUM_LOG_LEVEL: 'error',
    }
    const zk = await start({ env, sessionTimeoutMs, wait: true })
    peers.set(member, zk.peer!)
    clients.set(member, zk)
  },
  async awaitVoters(member, count) {
    const peer = peers.get(member)!
    while (peer.status.members.filter(({ role }) => role === 'participant').length < count) await pause(POLL_MS)
  },
  async connect({ server, options: given }, chroot) {
    const options = { ...given, codec: json, chroot, onExpiry: 'renew' } as const
    const servers = await eachServer({ server, options }, new AbortController().signal)
    const tried = servers.length > 1 ? servers.slice(-SERVERS_MAX) : []
    const opened = await Promise.all(
      tried.map(({ name }) => except('CONNECTION_LOSS', connectFirstAt(name, { server, options }))),
    )
    const names = tried.filter((_, at) => opened[at] !== undefined).map(({ name }) => name)
    for (const zk of opened) if (zk !== undefined) clients.set(clients.size + 1, zk)
    if (names.length > 0) return { names, servers: servers.length }
    clients.set(1, await connect(server, options))
    return { names: [servers[0]?.name ?? server], servers: Math.max(1, servers.length) }
  },
  async setUp(member, name, config) {
    const load = await setUpLoad(name, { ...config, zk: clients.get(member)!, member, tell: send })
    generators.set(member, new Generator(name, load, member, config.members, send))
    return load.warning
  },
  async sync(member) {
    const zk = clients.get(member)!
    // The session's server may be stopping.
    await zk.sync('/').catch(() => zk.sync('/'))
  },
  run: (member, run) => generators.get(member)!.run(run),
  stop: async member => generators.get(member)?.stop(),
  tearDown: async member => generators.get(member)?.load.tearDown?.(),
  async status(member) {
    const status = peers.get(member)?.status
    return status && { role: status.role, epoch: status.epoch }
  },
  async close() {
    const atFleet = peers.size === 0 ? [...clients.values()] : []
    await Promise.race([Promise.allSettled(atFleet.map(zk => zk.close())), pause(CLOSE_MS)])
    process.exit()
  },
}

function send(message: FromProcess): void {
  // The callback takes the error of a send after the end of the command.
  process.send!(message, () => undefined)
}

function fail(what: string, error: unknown, id?: number): void {
  send({ kind: 'failed', id, message: (error instanceof BenchFailed ? error : failure(what, error)).message })
}

process.on('message', (message: ToProcess) => {
  if (message.kind === 'seen') return generators.get(message.writer)?.load.seen?.(message)
  const answer: Promise<unknown> = Reflect.apply(steps[message.step], undefined, message.given)
  answer.then(
    result => send({ kind: 'result', id: message.id, result }),
    error => fail(`a member has failed at its step ${message.step}`, error, message.id),
  )
})
process.on('uncaughtException', error => fail('a member has an uncaught error', error))
// These reach all processes of a group. The command decides whether the run ends.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined)
// The command was killed, so it cannot clean up. The user's handlers run first, and no thread may write afterwards.
process.on('disconnect', () => {
  process.on('exit', () => {
    try {
      if (temporaryFolder !== undefined) rmSync(temporaryFolder, { recursive: true, force: true, maxRetries: 5 })
    } finally {
      process.kill(process.pid, 'SIGKILL')
    }
  })
  process.exit()
})
