/**
 * The class `Client` as a value, for `instanceof` and as a token for dependency injection.
 * Importing it loads neither the client's code nor RxJS.
 */

import type { Client as LoadedClient } from './client.ts'
import { ClientClass } from './client-base.ts'

export type Client<T = Uint8Array> = LoadedClient<T>
/**
 * A session on an ensemble.
 *
 * Every call takes `{ signal, timeout }` (ms). Besides its own codes it may reject with CONNECTION_LOSS (no answer),
 * ABORTED, SESSION_EXPIRED, CLOSED, OVERLOADED, BAD_ARGUMENTS, NO_AUTH. `error.outcome` says whether a write took
 * effect.
 *
 * @class
 * @example
 * await using zk = await peer.client({ codec: json })
 * await zk.create('/config', { dark: true }, { ifMissing: true })
 * zk.data$('/config').subscribe(({ value, stale }) => console.log(value, stale))
 */
export const Client = ClientClass as unknown as typeof LoadedClient
