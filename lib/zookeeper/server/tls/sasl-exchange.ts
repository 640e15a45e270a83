/**
 * The SASL requests of one connection. They do not name their mechanism: DIGEST-MD5 begins with an empty token, and
 * GSSAPI, PLAIN and SCRAM begin with data.
 *
 * - A connection has one attempt. A failure ends it with AUTH_FAILED.
 * - The last step becomes an `auth` request. So the identity takes effect in order, and the audit sees both outcomes.
 * ZooKeeper: ZooKeeperServer.processSasl.
 */
import { randomBytes } from 'node:crypto'
import { hasCode, reasonIn } from '../../../model/errors.ts'
import { ZERO } from '../../../model/zxid.ts'
import { type ProvedByConnection, withSuper } from '../../../platform/auth/auth-scheme.ts'
import type { ResolvedClientSasl } from '../../../platform/auth/client-tls.ts'
import { authFailed, DigestMd5Server } from '../../../platform/auth/digest-md5.ts'
import * as records from '../../jute/records.ts'
import type { Translated } from '../../jute/translate.ts'
import type { Warn } from '../listening.ts'

const NO_SASL =
  'a client requests SASL, and this peer has no users: set clientPort.sasl, or zookeeper.sasl.client=false at the client'
const FAILED = 'a client has failed to authenticate by SASL: its connection is closed'
const NONCE_BYTES = 30

export class SaslExchange {
  readonly #options: ResolvedClientSasl | undefined
  readonly #proved: ProvedByConnection
  readonly #warn: Warn
  #hasBegun = false
  /** Defined between the challenge and the response. */
  #server: DigestMd5Server | undefined

  /** @param proved receives the identities of the authenticated user */
  constructor(options: ResolvedClientSasl | undefined, proved: ProvedByConnection, warn: Warn) {
    this.#options = options
    this.#proved = proved
    this.#warn = warn
  }

  /** Returns a challenge to send at once, or the request that ends the exchange. @param client for the log */
  step(token: Uint8Array, client: string): { readonly challenge: Uint8Array | null } | Translated {
    const isFirst = !this.#hasBegun
    this.#hasBegun = true
    if (isFirst && token.length === 0) return { challenge: this.#challenge(client) }
    try {
      return authentication('sasl', this.#verify(token, isFirst))
    } catch (error) {
      if (!hasCode(error, 'AUTH_FAILED')) throw error
      this.#warn(FAILED, { client, reason: reasonIn(error) })
      // No scheme has the empty name, so the channel refuses the client.
      return { ...authentication('', null), last: true }
    }
  }

  /** Null without users, as in ZooKeeper. A Java client then reports AuthFailed. Others retry and are refused. */
  #challenge(client: string): Uint8Array | null {
    if (this.#options === undefined) this.#warn(NO_SASL, { client })
    // Like the keys of TLS, the nonce does not come from the option `random`, which may have a seed.
    else this.#server = new DigestMd5Server(this.#options.users, randomBytes(NONCE_BYTES))
    return this.#server?.challenge ?? null
  }

  #verify(token: Uint8Array, isFirst: boolean): Uint8Array {
    const server = this.#server
    this.#server = undefined
    if (isFirst) throw authFailed('the client uses a mechanism such as GSSAPI (Kerberos); only DIGEST-MD5 is supported')
    if (this.#options === undefined) throw authFailed('this peer has no users')
    if (server === undefined) throw authFailed('the client has authenticated before')
    const { user, proof } = server.verify(token)
    this.#proved.sasl = withSuper({ scheme: 'sasl', id: user }, this.#options.superUsers.includes(user))
    return proof
  }
}

function authentication(scheme: string, token: Uint8Array | null): Translated {
  return {
    request: { kind: 'auth', scheme, auth: new Uint8Array(0) },
    zxid: ZERO,
    answer: writer => records.saslToken.write(writer, { token }),
  }
}
