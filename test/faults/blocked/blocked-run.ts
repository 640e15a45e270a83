/**
 * Three member processes with default ticks and data on disk. Each application in turn blocks while it holds a lock.
 * Each application writes, and so does one network client of each member, the blocked one included.
 * The checks do not depend on speed: a block lasts until the others have written and taken the lock.
 */
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { Worker } from 'node:worker_threads'
import { type Client, connect, text } from '../../../lib/index.js'
import { Lock } from '../../../lib/recipes/index.js'
import { freePorts } from '../../support/free-ports.js'
import { Member } from './member.js'
import { machineNow, Writer, type Written } from './writer.js'

export const HOLDER_TIMEOUT_MS = 6000
/** A block ends after this time, whatever the others have done. */
const BLOCK_MS_MAX = 30_000

export interface Block {
  readonly violations: readonly string[]
  readonly latenciesMs: readonly number[]
  /** From the beginning of the block. Undefined if the holder has kept its lease. */
  readonly lease: { readonly endedMs: number; readonly takenMs: number } | undefined
}

export class BlockedRun {
  members: readonly Member[] = []
  readonly #clients: Client<string>[] = []
  readonly #writers: Writer[] = []
  #directory: string | undefined
  #blocks = 0

  /** @param sessionTimeoutMs of the network clients. */
  async start(thread: boolean, sessionTimeoutMs: number): Promise<void> {
    const directory = await mkdtemp(join(tmpdir(), 'vivarium-blocked-'))
    this.#directory = directory
    const ports = await freePorts(3)
    const members = Object.fromEntries(ports.map((port, index) => [index + 1, `tcp://127.0.0.1:${port}`]))
    // A busy machine would make the leader hand over, or pause it long enough to be replaced.
    // The rows `blocked` of ../outages count elections with the default options.
    const common = { members, thread, slowLeaderMs: 0, probeTimeoutMs: 0 }
    this.members = ports.map(
      (port, at) => new Member({ ...common, id: at + 1, port, dataDir: join(directory, `${at}`) }),
    )
    await Promise.all(this.members.map(({ ready }) => ready))
    for (const member of this.members) {
      const zk = await connect(`127.0.0.1:${(await member.order('facts')).clientPort}`, {
        codec: text,
        sessionTimeoutMs,
      })
      this.#clients.push(zk)
      this.#writers.push(new Writer(zk, await zk.create(`/network-${member.id}`)))
    }
  }

  /** The latencies of the same writers while a thread outside the members computes, and so takes as much CPU. */
  async usual(member: Member, ms: number): Promise<readonly number[]> {
    const bystander = new Worker('for (;;);', { eval: true, execArgv: [] })
    await once(bystander, 'online')
    await this.#writtenBeside(member)
    await setTimeout(ms)
    const { latenciesMs } = await this.#writtenBeside(member)
    await bystander.terminate()
    return latenciesMs
  }

  async block(member: Member, ms: number): Promise<Block> {
    const file = join(this.#directory!, `go-on-${this.#blocks++}`)
    const termsBefore = await this.#terms()
    await member.order('acquire', HOLDER_TIMEOUT_MS)
    const taken = this.#contend(this.#clients[member.id % 3]!)
    const before = await this.#writtenBeside(member)
    const blocked = member.order('block', ms, ms + BLOCK_MS_MAX, file)
    await Promise.all([setTimeout(ms), ms > HOLDER_TIMEOUT_MS && taken])
    const during = await this.#writtenBeside(member)
    const doneAt = machineNow()
    await writeFile(file, '')
    const [{ began, ended, trustedAt, isLost }, takenAt] = await Promise.all([blocked, taken])
    const own = await member.order('written')
    const terms = await this.#terms()
    const violations = [
      ...new Set([before, during, own].flatMap(({ errors }) => errors)),
      doneAt > ended && 'the others could not write, or not take the lock, before the block ended',
      Number.isNaN(takenAt) && 'the contender for the lock has failed',
      takenAt <= trustedAt && `the holder trusted its lease ${trustedAt - takenAt} ms after another had the lock`,
      terms !== termsBefore && `there was an election: ${terms}`,
    ].filter(violation => violation !== false)
    const lease = isLost ? { endedMs: trustedAt - began, takenMs: takenAt - began } : undefined
    return { violations, latenciesMs: during.latenciesMs, lease }
  }

  async stop(): Promise<void> {
    for (const writer of this.#writers) writer.stop()
    await Promise.all(this.#clients.map(zk => zk.close()))
    await Promise.all(this.members.map(member => member.kill()))
    if (this.#directory !== undefined) await rm(this.#directory, { recursive: true })
  }

  /** When it had the lock. NaN if it has failed. */
  async #contend(zk: Client<string>): Promise<number> {
    try {
      await using _lease = await new Lock(zk, '/lock').acquire()
      return machineNow()
    } catch {
      return Number.NaN
    }
  }

  async #terms(): Promise<string> {
    return (await Promise.all(this.members.map(member => member.order('facts')))).map(({ terms }) => terms).join('; ')
  }

  /** A lost session shows as errors, since no writer renews its own. */
  async #writtenBeside(blocked: Member): Promise<Written> {
    const applications = this.members.filter(member => member !== blocked).map(member => member.order('written'))
    const all = await Promise.all([...applications, ...this.#writers.map(writer => writer.take())])
    return { latenciesMs: all.flatMap(({ latenciesMs }) => latenciesMs), errors: all.flatMap(({ errors }) => errors) }
  }
}
