/** Turns the links of a transport with a secret into connections on which the other side has proven that secret. */
import type { ZooKeeperError } from '../../lib/model/errors.js'
import type { Connection } from '../../lib/platform/transport/transport.js'
import { dialAborted, healthCodeOf, wrapError } from '../../lib/platform/transport/transport-errors.js'
import type { StreamLink } from '../stream-link.js'
import { Keyring } from './keyring.js'
import { PskTls } from './psk-tls.js'
import { SecretConnection } from './secret-connection.js'
import type { Encryption } from './secret-exchange.js'
import type { SharedSecret } from './shared-secret.js'

export class SecretGuard {
  readonly keyring: Keyring
  readonly #encryption: Encryption
  readonly #tls = new PskTls()

  constructor(secrets: readonly SharedSecret[], encryption: Encryption) {
    this.keyring = new Keyring(secrets)
    this.#encryption = encryption
  }

  /** If the other side does not prove a secret, `settled` gets a closed connection, with the reason and no frames. */
  accept(link: StreamLink, settled: (connection: Connection) => void): void {
    new SecretConnection(link, { ...this.#settings, role: 'acceptor', settled })
  }

  /** Calls `open` once. Only after a wrong guess at the secret of a peer of 0.2 does it dial again. */
  async dial(open: () => Promise<StreamLink>, address: string, signal: AbortSignal): Promise<Connection> {
    let failure: ZooKeeperError | undefined
    for (const guess of this.keyring.guesses) {
      const { connection, error } = await this.#prove(await open(), guess, signal)
      if (signal.aborted) {
        connection.destroy()
        throw dialAborted(address)
      }
      if (error === undefined) {
        if (connection.hasGuessed) this.keyring.guessed(guess)
        return connection
      }
      failure = wrapError(error.code, `cannot reach ${address}`, error)
      if (!connection.hasGuessed || error.code !== 'HANDSHAKE_REFUSED' || healthCodeOf(error) !== 'wrong-secret') break
    }
    throw failure
  }

  get #settings() {
    return { keyring: this.keyring, encryption: this.#encryption, tls: this.#tls }
  }

  #prove(link: StreamLink, guess: SharedSecret, signal: AbortSignal) {
    return new Promise<{ connection: SecretConnection; error: ZooKeeperError | undefined }>(resolve => {
      const abort = () => link.destroy()
      new SecretConnection(link, {
        ...this.#settings,
        role: 'dialler',
        guess,
        settled: (connection, error) => {
          signal.removeEventListener('abort', abort)
          resolve({ connection, error })
        },
      })
      if (signal.aborted) abort()
      else signal.addEventListener('abort', abort)
    })
  }
}
