/** Tells the refusals of a store that an operator has to remove from the failures that pass. */
import { causesOf } from './lack-of-room.ts'

/** From an adapter, such as for a wrong password or a missing right. */
export class StoreRefusal extends Error {}

export function isRefusal(error: unknown): boolean {
  return causesOf(error).some(each => each instanceof StoreRefusal || isUntrusted(each))
}

/** Whether Node.js has refused the certificate of a server. */
export function isUntrusted(error: unknown): boolean {
  return /CERT|SIGNATURE/.test(String((error as { code?: unknown } | undefined)?.code))
}
