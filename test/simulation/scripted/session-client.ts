/**
 * A client for scripts about sessions. It records the events that it receives.
 * - It can be silent, leave without closing its session, or take the session to another peer.
 * - A script uses writer.ts for writes, and this client for what happens to a session.
 */

import type { ErrorCode } from '../../../lib/model/errors.ts'
import type { SessionId } from '../../../lib/model/ids.ts'
import type { Request } from '../../../lib/model/messages/request.ts'
import { OPEN_ACL_UNSAFE } from '../../../lib/model/tree/acl.ts'
import { type CreateMode, EPHEMERAL } from '../../../lib/model/tree/create-mode.ts'
import type { Call, SimulatedClient } from '../world/simulated-client.ts'
import type { Script } from './script.ts'

const PING_MS = 100

export interface SessionClientOptions {
  readonly embedded?: boolean
  readonly timeoutMs?: number
}

export class SessionClient {
  readonly events: string[] = []
  readonly client: SimulatedClient
  /** The error code of the last detachment. */
  detachedBy: ErrorCode | undefined
  /** Sends no pings. */
  silent = false
  readonly #script: Script
  #left = false
  #serial = 0

  constructor(script: Script, at: number, { embedded = false, timeoutMs = 4000 }: SessionClientOptions = {}) {
    this.#script = script
    const { world } = script
    this.client = world.client({ embedded, timeoutMs, keepsCounting: true })
    this.client.owner = {
      attached: () => {},
      returned: () => {},
      detached: code => {
        this.detachedBy = code
      },
    }
    world.observe({
      client: event => {
        if (event.kind === 'event' && event.client === this.client)
          this.events.push(`${event.event.type} ${event.event.path}`)
      },
    })
    this.attach(at)
    this.#turn()
  }

  get session(): SessionId {
    return this.client.session!.id
  }

  /** Attaches with the present session, if there is one. */
  attach(at: number): void {
    this.client.attach(this.#script.peer(at))
    this.#script.until(`a client is attached to ${at}`, () => this.client.attached)
  }

  ask(request: Request): Call {
    const call = this.client.call(request)
    if (call === undefined) throw new Error(`${this.client.name} is not attached`)
    return call
  }
  create(path: string, mode: CreateMode = EPHEMERAL): Call {
    this.#serial += 1
    const data = new TextEncoder().encode(`${path} ${this.client.name}/${this.#serial}`)
    return this.ask({ kind: 'create', path, data, acl: OPEN_ACL_UNSAFE, mode })
  }
  /** Sends a request and waits for the answer. */
  did(request: Request): Call {
    const call = this.ask(request)
    this.#script.answered(call)
    return call
  }

  /** Disconnects without closing the session, which then expires. */
  leave(): void {
    this.#left = true
    this.client.disconnect()
  }
  close(): void {
    this.did({ kind: 'closeSession' })
    this.leave()
  }

  #turn(): void {
    if (this.#left) return
    this.#script.world.after(PING_MS, () => this.#turn())
    if (!this.silent && this.client.attached && this.client.outstanding.length === 0) this.client.call({ kind: 'ping' })
  }
}

/** The error code or the kind of the answer. */
export function answerOf({ outcome }: Call): string {
  if (outcome === undefined) return 'none'
  if (outcome.kind === 'answered')
    return outcome.response.kind === 'error' ? outcome.response.code : outcome.response.kind
  return outcome.kind === 'failed' ? outcome.code : 'lost'
}
