/**
 * One client that writes without pause, in pipelined bursts of up to six calls.
 * It reports each call as soon as it ends, and checks at once the answers about its own znodes:
 * - `/w/<n>` with its creations below, and `/w/<n>/counter`, which no other writer sets
 * - `/shared`, `/seq` and `/eph`, which all writers use
 */

import { op } from '../../../lib/client/calls/transaction.ts'
import type { Client } from '../../../lib/client/client.ts'
import { text } from '../../../lib/client/values/codec.ts'
import type { OpenedPeer } from '../../../lib/host/peer.ts'
import type { ZooKeeperError } from '../../../lib/model/errors.ts'
import { FaultRandom } from '../fault-random.ts'
import type { FromMember, MemberConfig, OperationKind, Written } from './protocol.ts'

const weights = { create: 24, sequential: 8, set: 22, cas: 5, multi: 12, 'failing multi': 3, ephemeral: 6, delete: 26 }
/** Large enough that a member that was down for a second has missed more than a peer with a short log retains. */
const PADDING = ' '.repeat(1000)
/** After this many bursts the session is closed cleanly. */
const BURSTS_PER_SESSION = 300

interface Ended {
  readonly path?: string | undefined
  readonly version?: number
  readonly zxid?: bigint
}

export class Writer {
  readonly number: number
  readonly #peer: OpenedPeer
  readonly #send: (message: FromMember) => Promise<void>
  readonly #random: FaultRandom
  readonly #config: Pick<MemberConfig, 'seed' | 'start' | 'pace' | 'mutant'>
  readonly #created: string[] = []
  #client: Client<string> | undefined
  #count = 0
  #bursts = 0
  #version = 0
  /** An answer was missing, so the expected version of the counter may be wrong. */
  #mustReread = true
  #resume: Promise<void> | undefined
  #go: (() => void) | undefined
  #idle: (() => void) | undefined

  constructor(
    peer: OpenedPeer,
    number: number,
    config: Pick<MemberConfig, 'seed' | 'start' | 'pace' | 'mutant'>,
    send: (message: FromMember) => Promise<void>,
  ) {
    this.#peer = peer
    this.number = number
    this.#config = config
    this.#send = send
    this.#random = new FaultRandom(config.seed, `writer ${number}.${config.start}`)
  }

  /** Returns only after a violation. */
  async run(): Promise<void> {
    for (;;) {
      if (this.#resume !== undefined) {
        this.#idle?.()
        await this.#resume
      }
      try {
        const client = await this.#open()
        if (this.#mustReread) await this.#lookAround(client)
        await this.#burst(client)
        const { burstPauseMs } = this.#config.pace
        if (burstPauseMs > 0) await new Promise(resolve => setTimeout(resolve, burstPauseMs))
      } catch (error) {
        if (!(await this.#afterError(error))) return
      }
    }
  }

  /** Resolves with the session when no call is in flight and the session is known to be alive. */
  async pause(): Promise<bigint> {
    const idle = new Promise<void>(resolve => {
      this.#idle = resolve
    })
    this.#resume = new Promise<void>(resolve => {
      this.#go = resolve
    })
    await idle
    for (;;) {
      try {
        const client = await this.#open()
        await client.sync('/', { timeout: 2000 })
        return client.session.id
      } catch (error) {
        await this.#afterError(error)
      }
    }
  }

  resume(): void {
    this.#resume = undefined
    this.#go?.()
  }

  async #open(): Promise<Client<string>> {
    if (this.#client !== undefined && this.#bursts++ > BURSTS_PER_SESSION) {
      this.#bursts = 0
      await this.#client.close()
      this.#client = undefined
    }
    if (this.#client === undefined) {
      const { sessionTimeoutMs } = this.#config.pace
      this.#client = await this.#peer.client({ codec: text, sessionTimeoutMs, timeout: 4000 })
      await this.#send({ kind: 'session', writer: this.number, session: this.#client.session.id })
    }
    return this.#client
  }

  async #lookAround(client: Client<string>): Promise<void> {
    for (const path of ['/shared', '/seq', '/eph']) await client.create(path, '', { ifMissing: true })
    const counter = `/w/${this.number}/counter`
    await client.create(counter, '', { ifMissing: true, parents: true })
    await client.sync()
    this.#version = (await client.get(counter)).stat.version
    this.#mustReread = false
  }

  async #afterError(error: unknown): Promise<boolean> {
    const { code, message } = error as ZooKeeperError
    this.#mustReread = true
    if (this.#client !== undefined) await this.#leaveIfOver(this.#client, code)
    if (code !== 'SESSION_EXPIRED' && code !== 'CLOSED' && code !== 'CONNECTION_LOSS') {
      await this.#send({ kind: 'violation', what: `writer ${this.number}: ${message}` })
      return false
    }
    await new Promise(resolve => setTimeout(resolve, 20))
    return true
  }

  async #leaveIfOver(client: Client<string>, code: string): Promise<void> {
    if ((code !== 'SESSION_EXPIRED' && code !== 'CLOSED') || this.#client !== client) return
    this.#client = undefined
    if (code === 'SESSION_EXPIRED') await this.#send({ kind: 'expired', writer: this.number })
  }

  async #burst(client: Client<string>): Promise<void> {
    const calls: Promise<void>[] = []
    for (let left = this.#random.integer(1, 6); left > 0; left--) calls.push(this.#write(client))
    await Promise.all(calls)
  }

  #write(client: Client<string>): Promise<void> {
    const token = `${this.number}.${this.#config.start}.${++this.#count}`
    const data = token + PADDING
    const own = `/w/${this.number}/${token}`
    const counter = `/w/${this.number}/counter`
    const chosen = this.#random.weighted(weights)
    switch (chosen) {
      case 'create':
        return this.#report(client, 'create', token, own, async () => {
          await client.create(own, data)
          this.#created.push(own)
          return {}
        })
      case 'sequential':
        return this.#report(client, 'sequential', token, undefined, async () => ({
          path: await client.create('/seq/n-', data, { sequential: true }),
        }))
      case 'set': {
        const version = this.#version++
        return this.#report(client, 'set', token, counter, async () =>
          this.#changed(version, await client.set(counter, data, { version })),
        )
      }
      case 'cas':
        return this.#report(client, 'cas', token, '/shared', async () => {
          const { stat } = await client.get('/shared')
          return this.#changed(stat.version, await client.set('/shared', data, { version: stat.version }))
        })
      case 'multi': {
        const version = this.#version++
        return this.#report(client, 'multi', token, own, async () => {
          const [, stat] = await client.multi([
            op.create(own, data),
            op.set(counter, data, { version }),
            op.check('/w'),
          ])
          this.#created.push(own)
          return this.#changed(version, stat)
        })
      }
      case 'failing multi':
        return this.#report(client, 'failing multi', token, own, async () => {
          await client.multi([op.create(own, data), op.check('/w', { version: 77 })])
          return {}
        })
      case 'ephemeral':
        return this.#report(client, 'ephemeral', token, `/eph/${token}`, async () => {
          await client.create(`/eph/${token}`, data, { ephemeral: true })
          return {}
        })
      case 'delete': {
        const path = this.#created.shift()
        if (path === undefined) return Promise.resolve()
        return this.#report(client, 'delete', path, path, async () => {
          // Report the delete before it can take effect: this process may be killed before it reports the outcome.
          await this.#send({ kind: 'deleting', path })
          await client.delete(path)
          return {}
        })
      }
    }
  }

  #changed(from: number, stat: { readonly version: number; readonly mzxid: bigint }): Ended {
    if (stat.version !== from + 1) {
      void this.#send({ kind: 'violation', what: `writer ${this.number}: version ${from} became ${stat.version}` })
    }
    return { version: stat.version, zxid: stat.mzxid }
  }

  async #report(
    client: Client<string>,
    operation: OperationKind,
    token: string,
    path: string | undefined,
    call: () => Promise<Ended>,
  ): Promise<void> {
    const startedAt = process.hrtime.bigint()
    let outcome: Written['outcome'] = 'ok'
    let code: string | undefined
    let ended: Ended = {}
    try {
      ended = await call()
    } catch (error) {
      const failure = error as ZooKeeperError
      code = failure.code
      outcome = isRefusal(failure.code) ? 'refused' : failure.outcome
      if (outcome === 'unknown' && this.#config.mutant === 'unknown-is-ok') outcome = 'ok'
      if (outcome !== 'refused') {
        this.#mustReread = true
        await this.#leaveIfOver(client, code)
      } else if (!this.#isExpected(operation, failure.code)) {
        const what = `writer ${this.number}: ${operation} ${path} was refused: ${failure.message}`
        await this.#send({ kind: 'violation', what })
      }
    }
    const endedAt = process.hrtime.bigint()
    const { version, zxid } = ended
    await this.#send({
      kind: 'written',
      writer: this.number,
      token,
      operation,
      outcome,
      code,
      session: client.session.id,
      path: ended.path ?? path,
      version,
      zxid,
      startedAt,
      endedAt,
    })
  }

  #isExpected(operation: OperationKind, code: string): boolean {
    if (operation === 'failing multi' || operation === 'cas') return code === 'BAD_VERSION'
    // After a gap in the burst, the expected versions are wrong.
    if (code !== 'BAD_VERSION' || !this.#mustReread) return false
    return operation === 'set' || operation === 'multi'
  }
}

function isRefusal(code: string): boolean {
  return code === 'BAD_VERSION' || code === 'NODE_EXISTS' || code === 'NO_NODE' || code === 'NOT_EMPTY'
}
