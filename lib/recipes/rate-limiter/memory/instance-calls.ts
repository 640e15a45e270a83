/**
 * Calls with JSON values to the other instances of a bus. They need no lease and no quorum.
 * - Every call ends: with its result, with its link, or when that link has been silent for 600 to 800 ms.
 * - A slow handler is no silence, because its instance still answers pings.
 * - A silent instance is left out of `instances` until it sends a frame again.
 */
import { ZooKeeperError } from '../../../model/errors.ts'
import type { ClientClock } from '../../../platform/clock.ts'
import { encodeFrame, type Frame, Type } from '../../bus/frames.ts'
import type { Link } from '../../bus/link.ts'
import type { Protocol } from '../../bus/mesh.ts'

export interface CallHandlers {
  /** Returns the result or its promise. Undefined refuses the call. */
  handle(name: string, value: unknown, from: string): unknown
  /** `instances` has changed. */
  changed(): void
}

interface Remote {
  readonly link: Link
  readonly calls: Map<number, { resolve(value: unknown): void; reject(error: ZooKeeperError): void }>
  /** The checks in a row at which it had a call and had sent nothing. */
  quietChecks: number
  hasSpoken: boolean
}

const CHECK_MS = 200
/** Checks are counted, so that a stall of this process is one check, however long it is. */
const QUIET_CHECKS_MAX = 3
const PING = 'ping'

export class InstanceCalls implements Protocol {
  readonly #clock: ClientClock
  readonly #handlers: CallHandlers
  readonly #remotes = new Map<string, Remote>()
  #number = 0
  #cancelCheck: (() => void) | undefined

  constructor(clock: ClientClock, handlers: CallHandlers) {
    this.#clock = clock
    this.#handlers = handlers
  }

  /** The ids of the other instances whose links work. */
  get instances(): string[] {
    return [...this.#remotes].flatMap(([id, { quietChecks }]) => (quietChecks < QUIET_CHECKS_MAX ? id : []))
  }

  /** Rejects with CONNECTION_LOSS, whose outcome says whether the instance may have handled the call. */
  call<Result>(id: string, name: string, value: unknown = true): Promise<Result> {
    return new Promise((resolve, reject) => {
      const remote = this.#remotes.get(id)
      const number = ++this.#number
      if (!remote?.link.offer(encodeFrame(Type.CALL, number, name, bytesOf(value)))) return reject(lost('not-applied'))
      if (remote.calls.size === 0) remote.hasSpoken = false
      remote.calls.set(number, { resolve, reject })
      this.#cancelCheck ??= this.#clock.schedule(CHECK_MS, this.#check)
    })
  }

  frame(link: Link, frame: Frame): void {
    const remote = this.#remotes.get(link.id)
    if (remote === undefined) return
    const wasSilent = remote.quietChecks >= QUIET_CHECKS_MAX
    remote.quietChecks = 0
    remote.hasSpoken = true
    if (wasSilent) this.#handlers.changed()
    try {
      if (frame.type === Type.CALL) this.#answer(link, frame)
      else if (frame.type === Type.RESULT) settle(remote, frame)
    } catch {
      // The frame is malformed. Both sides fail their calls, and link again.
      link.connection.destroy()
    }
  }

  linked(link: Link): void {
    if (link.isOwn) return
    this.#remotes.set(link.id, { link, calls: new Map(), quietChecks: 0, hasSpoken: false })
    this.#handlers.changed()
  }

  unlinked(link: Link, saidBye: boolean): void {
    const remote = this.#remotes.get(link.id)
    if (remote === undefined) return
    this.#remotes.delete(link.id)
    failCalls(remote, saidBye ? 'not-applied' : 'unknown')
    this.#handlers.changed()
  }

  ended(): void {
    this.#cancelCheck?.()
    for (const remote of this.#remotes.values()) failCalls(remote, 'unknown')
    this.#remotes.clear()
  }

  #answer(link: Link, { number, name, payload }: Frame): void {
    const answer = (result: unknown) => link.send(encodeFrame(Type.RESULT, number, '', bytesOf(result)))
    const result = name === PING ? true : this.#handlers.handle(name, parse(payload), link.id)
    if (result instanceof Promise) void result.then(answer, () => link.connection.destroy())
    else answer(result)
  }

  readonly #check = (): void => {
    this.#cancelCheck = undefined
    const waiting = [...this.#remotes.values()].filter(({ calls }) => calls.size > 0)
    const quiet = waiting.filter(({ hasSpoken }) => !hasSpoken)
    for (const remote of waiting) remote.hasSpoken = false
    for (const remote of quiet) remote.quietChecks += 1
    // All get a ping. Otherwise an instance that is cut off would wait for one after the other.
    if (quiet.some(({ quietChecks }) => quietChecks === 1))
      for (const id of this.instances) this.call(id, PING).catch(() => undefined)
    const silent = quiet.filter(({ quietChecks }) => quietChecks >= QUIET_CHECKS_MAX)
    for (const remote of silent) failCalls(remote, 'unknown')
    if (silent.length > 0) this.#handlers.changed()
    if (waiting.length > 0) this.#cancelCheck ??= this.#clock.schedule(CHECK_MS, this.#check)
  }
}

function settle({ calls }: Remote, { number, payload }: Frame): void {
  if (payload === null) calls.get(number)?.reject(lost('not-applied'))
  else calls.get(number)?.resolve(parse(payload))
  calls.delete(number)
}

function failCalls({ calls }: Remote, outcome: 'not-applied' | 'unknown'): void {
  for (const { reject } of calls.values()) reject(lost(outcome))
  calls.clear()
}

function lost(outcome: 'not-applied' | 'unknown'): ZooKeeperError {
  return new ZooKeeperError('CONNECTION_LOSS', 'another instance did not answer', { outcome })
}

function bytesOf(value: unknown): Uint8Array | null {
  return value === undefined ? null : Buffer.from(JSON.stringify(value))
}

function parse(payload: Uint8Array | null): unknown {
  return payload && JSON.parse(Buffer.from(payload.buffer, payload.byteOffset, payload.length).toString())
}
