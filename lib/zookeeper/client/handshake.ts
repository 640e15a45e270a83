/**
 * The handshake of one connection: connect request, authentication, then detection of the server's level.
 * Each step rejects with a `ConnectError` if the connection ends.
 */

import type { AttachOptions } from '../../client/channel/channel.ts'
import { encodeAuthor } from '../../model/author.ts'
import type { ErrorCode } from '../../model/errors.ts'
import type { ClientRequest } from '../../model/messages/request.ts'
import { ZERO } from '../../model/zxid.ts'
import { DigestMd5Client, NO_DIGEST_MD5, type SaslCredentials } from '../../platform/auth/digest-md5.ts'
import { keepOpenMark, vivariumMark } from '../jute/extensions.ts'
import { OpCode } from '../jute/op-codes.ts'
import * as records from '../jute/records.ts'
import type { WireCall } from './calls/wire-call.ts'
import type { WireOptions } from './connect-options.ts'
import { withQuorumSync } from './dialects/dialect.ts'
import { Level, type ServerCapabilities } from './dialects/server-capabilities.ts'
import { type Answer, type Answered, WireConnection } from './wire-connection.ts'
import type { Endpoint, WireDependencies } from './wire-dependencies.ts'

/** Why a connection attempt failed. */
export class ConnectError extends Error {
  readonly code: ErrorCode

  constructor(why: string, code: ErrorCode = 'CONNECTION_LOSS') {
    super(why)
    this.code = code
  }
}

const NO_WATCHES = { data: [], exist: [], child: [], persistent: [], persistentRecursive: [] }
/** No-op requests that the next lower level does not support. */
const levelChecks = new Map<Level, ClientRequest>([
  [Level.zookeeper36, { kind: 'setWatches', since: ZERO, ...NO_WATCHES }],
  [Level.zookeeper35, { kind: 'checkWatches', path: '/', type: 'any' }],
])

/** @param keepsOpen asks vivarium to keep the connection open during elections (wire-attachment.ts) */
export function identifyServer(keepsOpen: boolean): WireCall<{ readonly kind: 'vivarium' | 'zookeeper37' }> {
  return {
    opCode: OpCode.whoAmI,
    write(writer) {
      vivariumMark.write(writer, true)
      keepOpenMark.write(writer, keepsOpen)
    },
    read(reader) {
      records.clientInfos.read(reader)
      return { kind: vivariumMark.read(reader) ? 'vivarium' : 'zookeeper37' }
    },
  }
}

export class Handshake {
  readonly connection: WireConnection
  /** The connect response. Its `timeOut` is 0 if the session has expired. */
  readonly granted: Promise<records.ConnectResponse>
  /** How long the slowest answered step took. */
  slowestStepMs = 0
  readonly #options: WireOptions
  readonly #deps: WireDependencies
  readonly #stepped: () => void
  readonly #isNewSession: boolean
  #failure: ConnectError | undefined
  #reject!: (failure: ConnectError) => void

  /** @param stepped is called when a wait for the server begins */
  constructor(
    deps: WireDependencies,
    options: WireOptions,
    endpoint: Endpoint,
    requested: AttachOptions,
    stepped: () => void,
  ) {
    this.#stepped = stepped
    this.#options = options
    this.#deps = deps
    this.#isNewSession = requested.resume === undefined
    const connectRequest = {
      protocolVersion: 0,
      lastZxidSeen: requested.lastZxidSeen,
      timeOut: requested.timeoutMs,
      sessionId: requested.resume?.session ?? records.NO_SESSION,
      passwd:
        requested.resume?.password ??
        (requested.author ? encodeAuthor(requested.author) : new Uint8Array(records.PASSWORD_BYTES)),
      readOnly: requested.readOnly ?? false,
    }
    this.connection = new WireConnection(deps, endpoint, connectRequest, options.frameBytesMax, {
      closed: (why, code) => {
        this.#failure = new ConnectError(why, code)
        this.#reject(this.#failure)
      },
    })
    this.granted = this.#step(resolve => {
      this.connection.listener.granted = resolve
    })
  }

  async authenticate(capabilities: ServerCapabilities): Promise<void> {
    const { sasl, auth } = this.#options
    if (sasl !== undefined) await this.#sasl(sasl, capabilities)
    for (const proof of auth) {
      const answer = await this.request(proof, capabilities)
      if ('code' in answer) throw new ConnectError(`an identity was refused with ${answer.code}`, 'AUTH_FAILED')
    }
  }

  /** The server's level. Undefined if it is lower than assumed; the server then closes the connection. */
  async level(capabilities: ServerCapabilities, keepsOpen: boolean): Promise<Level | undefined> {
    if (capabilities.level === Level.zookeeper34) return capabilities.level
    const check = levelChecks.get(capabilities.level)
    const answer = await (check === undefined
      ? this.#call(identifyServer(keepsOpen))
      : this.request(check, capabilities))
    if (answer.kind === 'vivarium') return Level.vivarium
    if (!('code' in answer) || answer.code === 'NO_WATCHER') return capabilities.level
    if (answer.code === 'UNIMPLEMENTED') return undefined
    throw new ConnectError(`the server answers with ${answer.code}`)
  }

  request(request: ClientRequest, capabilities: ServerCapabilities): Promise<Answer> {
    return this.#answer(answered => withQuorumSync(this.connection, capabilities)(request, answered))
  }

  async #sasl(credentials: SaslCredentials, capabilities: ServerCapabilities): Promise<void> {
    const nonce = Uint32Array.from({ length: 4 }, () => this.#deps.random.uint32())
    const client = new DigestMd5Client(credentials, new Uint8Array(nonce.buffer))
    const exchange = async (token: Uint8Array): Promise<Uint8Array | null> => {
      const { read, write } = records.saslToken
      const answer = await this.#call({ opCode: OpCode.sasl, write: writer => write(writer, { token }), read })
      return 'token' in answer ? answer.token : null
    }
    const challenge = await exchange(new Uint8Array(0)).catch((failure: ConnectError) => {
      // The server has seen no credentials yet, so it refuses the mechanism.
      const isRefused = failure.code === 'AUTH_FAILED' || failure.code === 'SESSION_CLOSED_REQUIRE_SASL_AUTH'
      throw isRefused ? new ConnectError(NO_DIGEST_MD5, failure.code) : failure
    })
    // The server has no users, so the next step fails. Without a close, the session would stay until its timeout.
    if (challenge === null && this.#isNewSession)
      await this.request({ kind: 'closeSession' }, capabilities).catch(() => undefined)
    const response = client.respond(challenge)
    const proof = await exchange(response).catch((failure: ConnectError) => {
      // ZooKeeper 3.4 closes the connection without a response.
      throw failure.code === 'CONNECTION_LOSS'
        ? new ConnectError(`${failure.message}; is the SASL password right?`)
        : failure
    })
    client.verify(proof)
  }

  #call<R>(call: WireCall<R>): Promise<Answer<R>> {
    return this.#answer<R>(answered => this.connection.send(call, answered))
  }

  async #answer<R>(send: (answered: Answered<R>) => void): Promise<Answer<R>> {
    const answer = await this.#step<Answer<R>>(send)
    // The response itself may have closed the connection.
    if (this.#failure !== undefined && this.#failure.code !== 'CONNECTION_LOSS') throw this.#failure
    return answer
  }

  #step<R>(begin: (resolve: (result: R) => void) => void): Promise<R> {
    return new Promise((resolve, reject) => {
      this.#reject = reject
      if (this.#failure !== undefined) return reject(this.#failure)
      this.#stepped()
      const { clock } = this.#deps
      const since = clock.now()
      begin(result => {
        this.slowestStepMs = Math.max(this.slowestStepMs, clock.now() - since)
        resolve(result)
      })
    })
  }
}
