/**
 * The reading clients of a member. They report to the parent, which runs the checks.
 * - One reads after a sync, in a loop, and reports what it saw and when.
 * - One watches every writer's counter and every member's beat. Its streams must show the last value in the end.
 * - A session that expires is followed by another with new streams. Nothing else may end a stream.
 */
import { setTimeout as pause } from 'node:timers/promises'
import { firstValueFrom, lastValueFrom, merge, tap } from 'rxjs'
import type { Client } from '../../../lib/client/client.ts'
import type { DataState } from '../../../lib/client/streams/streams.ts'
import { text } from '../../../lib/client/values/codec.ts'
import type { OpenedPeer } from '../../../lib/host/peer.ts'
import type { ZooKeeperError } from '../../../lib/model/errors.ts'
import { FaultRandom } from '../fault-random.ts'
import type { FromMember, MemberConfig } from './protocol.ts'
import { WRITERS } from './protocol.ts'

const READ_PAUSE_MS = 50
const RETRY_PAUSE_MS = 50
/** Longer than any fault, so that the streams survive it. */
const WATCHING_SESSION_MS = 60_000

export class Observers {
  readonly #peer: OpenedPeer
  readonly #config: MemberConfig
  readonly #send: (message: FromMember) => Promise<void>
  readonly #shown = new Map<string, DataState<string>>()
  #client: Promise<Client<string>> | undefined
  #beat = 0

  constructor(peer: OpenedPeer, config: MemberConfig, send: (message: FromMember) => Promise<void>) {
    this.#peer = peer
    this.#config = config
    this.#send = send
    void this.#read(new FaultRandom(config.seed, `reader ${config.id}.${config.start}`))
    void this.#watch()
  }

  /** Resolves when the beat is written. */
  async beat(beat: number): Promise<void> {
    this.#beat = beat
    while (this.#beat === beat) {
      try {
        const client = await this.#watching()
        const path = beatPath(this.#config.id)
        await client.create(path, '', { parents: true, ifMissing: true })
        await client.set(path, String(beat), { timeout: 4000 })
        return
      } catch (error) {
        await this.#afterError(error)
      }
    }
  }

  /** Paths for which a stream shows something other than the replica, with what it shows. */
  unseen(): string[] {
    return this.#paths().flatMap(path => {
      const held = this.#peer.view.get(path)?.stat.mzxid
      const shown = this.#shown.get(path)
      if (shown !== undefined && !shown.stale && shown.stat?.mzxid === held) return []
      const what = shown === undefined ? 'nothing' : `mzxid ${shown.stat?.mzxid}${shown.stale ? ', stale' : ''}`
      return [`${path} on member ${this.#config.id}: ${what}, the replica has ${held}`]
    })
  }

  #paths(): string[] {
    const counters = Array.from({ length: WRITERS }, (_, writer) => `/w/${writer}/counter`)
    return [...counters, ...Object.keys(this.#config.members).map(id => beatPath(Number(id)))]
  }

  /** The session for the streams and the beat. */
  #watching(): Promise<Client<string>> {
    this.#client ??= this.#peer.client({ codec: text, sessionTimeoutMs: WATCHING_SESSION_MS, timeout: 10_000 })
    return this.#client
  }

  async #watch(): Promise<never> {
    for (;;) {
      try {
        const client = await this.#watching()
        const streams = this.#paths().map(path => client.data$(path).pipe(tap(state => this.#show(path, state))))
        await lastValueFrom(merge(...streams))
        await this.#send({
          kind: 'violation',
          what: `all streams of member ${this.#config.id} have ended by themselves`,
        })
      } catch (error) {
        await this.#afterError(error)
      }
    }
  }

  #show(path: string, state: DataState<string>): void {
    this.#shown.set(path, state)
    const [, folder, number] = path.split('/')
    if (folder !== 'beat' || state.stale || !state.exists || state.value === undefined) return
    void this.#send({ kind: 'seen', beater: Number(number), beat: Number(state.value) })
  }

  async #read(random: FaultRandom): Promise<never> {
    let client: Client<string> | undefined
    for (;;) {
      try {
        client ??= await this.#peer.client({ codec: text, sessionTimeoutMs: 3000, timeout: 4000 })
        const path = `/w/${random.integer(0, WRITERS - 1)}/counter`
        const startedAt = process.hrtime.bigint()
        const zxid = await client.sync()
        const { stat } = await client.get(path)
        const endedAt = process.hrtime.bigint()
        const { id } = this.#config
        await this.#send({ kind: 'confirmed read', member: id, zxid, path, version: stat.version, startedAt, endedAt })
        await pause(READ_PAUSE_MS)
      } catch (error) {
        const { code } = error as ZooKeeperError
        if (code === 'SESSION_EXPIRED' || code === 'CLOSED') client = undefined
        await this.#afterError(error, code === 'NO_NODE')
      }
    }
  }

  async #afterError(error: unknown, expected = false): Promise<void> {
    const { code, message } = error as ZooKeeperError
    if (!expected && code !== 'SESSION_EXPIRED' && code !== 'CLOSED' && code !== 'CONNECTION_LOSS')
      await this.#send({ kind: 'violation', what: `an observer of member ${this.#config.id}: ${message}` })
    // Opens again what could not be opened or has ended.
    const watching = this.#client
    const client = await watching?.catch(() => undefined)
    const state = client === undefined ? 'closed' : await firstValueFrom(client.state$, { defaultValue: 'closed' })
    if ((state === 'closed' || state === 'expired') && this.#client === watching) this.#client = undefined
    await pause(RETRY_PAUSE_MS)
  }
}

function beatPath(member: number): string {
  return `/beat/${member}`
}
