/**
 * The class `Client` as a value, for `instanceof` and as a token for dependency injection.
 * Importing it loads neither the client's code nor RxJS.
 */

import type { Client as LoadedClient } from './client.js'
import { ClientClass } from './client-base.js'

export type Client<T = Uint8Array> = LoadedClient<T>
export const Client = ClientClass as unknown as typeof LoadedClient
